# usage: perl workload.pl FUNCTION [ARGUMENT]...
#
# This is the program in the test's image, and its client on the boards. The image has no modules, so these are Linux's constants.
my ($AF_INET, $SOCK_STREAM, $SOL_SOCKET, $SO_REUSEADDR) = (2, 1, 1, 2);
my ($O_WRONLY, $O_CREAT, $O_DSYNC) = (01, 0100, 010000);
$SIG{PIPE} = 'IGNORE';
$SIG{ALRM} = sub { die "timeout\n" };

sub text_of { open(my $file, '<', $_[0]) or die "$_[0]: $!\n"; return scalar(<$file>) =~ s/\n//r }
sub now_s { return text_of('/proc/uptime') + 0 }

sub request {
  my ($host, $port, $path) = @_;
  my $address = gethostbyname($host) or die "cannot resolve $host\n";
  socket(my $server, $AF_INET, $SOCK_STREAM, 0) or die "socket: $!\n";
  connect($server, pack('S n a4 x8', $AF_INET, $port, $address)) or die "$host:$port: $!\n";
  syswrite($server, "GET $path HTTP/1.0\r\nHost: $host:$port\r\n\r\n");
  return $server;
}

sub page {
  my ($host, $port, $timeout_s, $path) = @_;
  alarm $timeout_s;
  my $server = request($host, $port, $path // '/');
  join('', <$server>) =~ /^HTTP\S+ 200.*?\r\n\r\n(.+)/s or die "$host:$port: no page\n";
  return $1;
}

# Answers /stream with data that never end, and any other path with the image's version and the task's host name.
sub serve {
  $SIG{CHLD} = 'IGNORE';
  $SIG{TERM} = sub { exit };
  socket(my $listener, $AF_INET, $SOCK_STREAM, 0) or die "socket: $!\n";
  setsockopt($listener, $SOL_SOCKET, $SO_REUSEADDR, 1);
  bind($listener, pack('S n x12', $AF_INET, 8000)) && listen($listener, 64) or die "listen: $!\n";
  syswrite(STDOUT, "listening\n");
  while (1) {
    accept(my $client, $listener) or next;
    next if fork // 1;
    alarm 60;
    sysread($client, my $request, 4096);
    syswrite($client, "HTTP/1.0 200 OK\r\n\r\n" . text_of('/version') . ' ' . text_of('/etc/hostname'));
    my $block = 'x' x 131072;
    1 while $request =~ m{^GET /stream} && syswrite($client, $block);
    exit;
  }
}

sub fetch { print page(@_), "\n" }

# Asks for the page until standard input ends. Prints the numbers of requests and of failures, and the longest time without a page.
sub watch {
  my ($requests, $failures, $gap_s, $last_s) = (0, 0, 0, now_s());
  do {
    my $has_page = eval { page(@_, 2) };
    alarm 0;
    $requests++;
    $gap_s = now_s() - $last_s if now_s() - $last_s > $gap_s;
    if ($has_page) { $last_s = now_s() } else { $failures++ }
  } until (select(my $input = "\1", undef, undef, 0.2));
  print "$requests $failures $gap_s\n";
}

# Prints the bytes per second that arrive from another task.
sub download {
  my ($host, $duration_s) = @_;
  alarm $duration_s + 30;
  my ($server, $bytes, $began_s, $is_over) = (request($host, 8000, '/stream'), 0, now_s(), 0);
  local $SIG{ALRM} = sub { $is_over = 1 };
  alarm $duration_s;
  $bytes += sysread($server, my $block, 131072) until $is_over;
  print $bytes / (now_s() - $began_s), "\n";
}

# Prints the signal that ends a child which fills this many MiB, or 0.
sub allocate {
  my $child = fork // die "fork: $!\n";
  if (!$child) { push(@blocks, chr(65 + $_ % 26) x 1048576) for 1 .. $_[0]; exit }
  waitpid($child, 0);
  print $? & 127, "\n";
}

# Keeps this many processors busy until standard input ends.
sub spin {
  for (1 .. $_[0]) {
    next if fork // die "fork: $!\n";
    until (select(my $input = "\1", undef, undef, 0)) { $sum += sqrt for 1 .. 100000 }
    exit;
  }
  1 while wait > 0;
}

# Prints the ninth tenth of the seconds that a commit takes beside a writer that never pauses, and that writer's MB a second.
sub commit_beside_writer {
  my ($directory, $duration_s) = @_;
  my ($end_s, @times_s) = (now_s() + $duration_s);
  my $writer = open(my $result, '-|') // die "fork: $!\n";
  if (!$writer) {
    open(my $file, '>', "$directory/bulk") or die "$!\n";
    my ($block, $count) = ('x' x 1000000, 0);
    sysseek($file, $count++ % 200 * 1000000, 0) && syswrite($file, $block) or last while now_s() < $end_s;
    print $count / $duration_s;
    exit;
  }
  sysopen(my $log, "$directory/log", $O_WRONLY | $O_CREAT | $O_DSYNC) or die "$!\n";
  do {
    my $began_s = now_s();
    sysseek($log, 0, 0) && syswrite($log, 'x' x 8192) or die "$!\n";
    push(@times_s, now_s() - $began_s);
    select(undef, undef, undef, 0.05);
  } while (now_s() < $end_s);
  print((sort { $a <=> $b } @times_s)[@times_s * 0.9], ' ', <$result>, "\n");
  unlink("$directory/bulk", "$directory/log");
}

sub save { sysopen(my $file, '/data/note', $O_WRONLY | $O_CREAT | $O_DSYNC) or die "$!\n"; syswrite($file, "$_[0]\n") or die "$!\n" }
sub show { print text_of($_[0]), "\n" }

my $function = main->can(shift @ARGV);
# Perl's own exit code after an error may be 255, which means a failure of ssh.
eval { $function->(@ARGV); 1 } or print(STDERR $@), exit 1;
