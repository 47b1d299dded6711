# Sourced by tools.sh and bench.sh: takes single programs out of Debian packages. To install these packages would start services,
# or take hundreds of megabytes.

# Puts PATH of the Debian package into DIRECTORY. Arguments: package, path in it, directory. 1 if it cannot be fetched.
fetch_from_package() {
  local scratch status=0
  scratch=$(mktemp -d "$EDGESWARM_CACHE/package.XXXXXX")
  (
    cd "$scratch"
    apt-get -q=2 download "$1" 2>/dev/null
    mkdir root
    dpkg --fsys-tarfile "$1"_*.deb | tar -x -C root "./$2"
    mkdir -p "$3"
    mv "root/$2" "$3/"
  ) 2>/dev/null || status=1
  rm -rf "$scratch"
  return "$status"
}

# Unpacks whole packages, unless the directory exists. Arguments: directory, package...
fetch_packages() {
  [[ ! -d $1 ]] || return 0
  local scratch package status=0
  scratch=$(mktemp -d "$EDGESWARM_CACHE/package.XXXXXX")
  (
    cd "$scratch"
    apt-get -q=2 download "${@:2}" 2>/dev/null || exit
    for package in *.deb; do dpkg -x "$package" root; done
    mv -T root "$1"
  ) || status=1
  rm -rf "$scratch"
  return "$status"
}

# A Docker engine to compare networks with. Installed, it would start on this machine.
fetch_docker_engine() {
  export ES_DOCKER_ENGINE=$EDGESWARM_CACHE/docker-engine
  fetch_packages "$ES_DOCKER_ENGINE" docker.io containerd iptables libdevmapper1.02.1 libnftables1 libjansson4
}

# serf, to compare the cost of gossip with.
fetch_serf() {
  export ES_SERF=$EDGESWARM_CACHE/serf/serf
  [[ -x $ES_SERF ]] || fetch_from_package serf usr/bin/serf "$EDGESWARM_CACHE/serf"
}

# etcd, to compare the store with.
fetch_etcd() {
  export ES_ETCD=$EDGESWARM_CACHE/etcd/etcd
  [[ -x $ES_ETCD ]] || fetch_from_package etcd-server usr/bin/etcd "$EDGESWARM_CACHE/etcd"
}

# rsync, to compare a move with.
fetch_rsync() {
  export ES_RSYNC=$EDGESWARM_CACHE/rsync
  fetch_packages "$ES_RSYNC" rsync libpopt0
}

# The programs of config/examples, and the libraries for them that this machine lacks.
fetch_example_programs() {
  local libraries postgresql programs directory
  postgresql=$(apt-cache depends postgresql | awk '/Depends: postgresql-[0-9]/ { print $2 }')
  programs=(etcd-client etcd-server haproxy mosquitto mosquitto-clients nginx "$postgresql" "${postgresql/-/-client-}" prometheus-node-exporter
    redis-tools python3-{plyvel,psycopg2})
  mapfile -t libraries < <(apt-get -s --no-install-recommends --no-upgrade install "${programs[@]}" |
    awk '/^Inst lib/ && !/llvm|z3|perl/ { print $2 }')
  directory=$EDGESWARM_CACHE/examples-$(b2sum --length=32 <<<"${programs[*]} ${libraries[*]}" | cut -c1-8)
  fetch_packages "$directory" "${programs[@]}" "${libraries[@]}" && ln -sfn "$directory" "$EDGESWARM_CACHE/examples"
}

# The migration tool of config/examples/notes, in the version of its Dockerfile. Neither Debian 12 nor conda-forge has it.
fetch_dbmate() {
  local package directory
  package=$(grep -o 'dbmate@[0-9.]*' config/examples/notes/Dockerfile)
  directory=$EDGESWARM_CACHE/$package
  if [[ ! -d $directory/node_modules/@dbmate ]]; then
    command -v npm >/dev/null || ./dev setup npm || return
    npm install --silent --ignore-scripts --prefix "$directory" "$package" || return
  fi
  install -CD "$directory"/node_modules/@dbmate/*/bin/dbmate "$EDGESWARM_CACHE/bin/dbmate"
}

# Two servers that name their files after the host, and their clients.
fetch_stateful_programs() {
  local programs needed directory
  programs=(mariadb-client-core mariadb-server mariadb-server-core python3-pika rabbitmq-server)
  mapfile -t needed < <(apt-get -s --no-install-recommends --no-upgrade install "${programs[@]}" |
    awk '/^Inst (lib|erlang)/ && !/perl/ { print $2 }')
  directory=$EDGESWARM_CACHE/stateful-$(b2sum --length=32 <<<"${programs[*]} ${needed[*]}" | cut -c1-8)
  fetch_packages "$directory" "${programs[@]}" "${needed[@]}" && ln -sfn "$directory" "$EDGESWARM_CACHE/stateful"
}

# Programs that share a board with edgeswarm (tests/lib/host_programs.py), and the libraries for them that this machine lacks.
fetch_host_programs() {
  local libraries programs directory
  programs=(cloud-init connman containerd dbus-daemon dbus-system-bus-common dhcpcd-base docker.io firewalld iptables libdbus-1-3
    network-manager udev ufw)
  mapfile -t libraries < <(apt-get -s --no-install-recommends --no-upgrade install "${programs[@]}" |
    awk '/^Inst (lib|gir|python3-)/ && !/systemd/ { print $2 }')
  directory=$EDGESWARM_CACHE/host-programs-$(b2sum --length=32 <<<"${programs[*]} ${libraries[*]}" | cut -c1-8)
  fetch_packages "$directory" "${programs[@]}" "${libraries[@]}" && ln -sfn "$directory" "$EDGESWARM_CACHE/host-programs"
}

# What a board needs for a login (tests/lib/laptop.py). Installed, sshd would start on this machine.
fetch_login_programs() {
  ./dev setup openssh-client
  fetch_packages "$EDGESWARM_CACHE/login-programs" openssh-server libwrap0 libwtmpdb0 sudo libapparmor1 ||
    fetch_packages "$EDGESWARM_CACHE/login-programs" openssh-server libwrap0 libnsl2 sudo # Debian 12
}

# The packages of Debian 13 that take part in the first boot of Raspberry Pi OS (tests/lib/stock_board.py). Needs debian.bash.
fetch_stock_system() (
  directory=$(debian_system "${board_suite:?}" "$(dpkg --print-architecture)" '?essential' cloud-init dbus iproute2 netplan.io \
    network-manager openssh-server runc systemd-sysv udev) && ln -sfn "$directory/root" "$EDGESWARM_CACHE/stock-system"
)

# chrony, and the libraries for it that this machine lacks. Installed, it would set this machine's clock.
fetch_chrony() {
  local libraries
  mapfile -t libraries < <(apt-get -s --no-install-recommends --no-upgrade install chrony | awk '/^Inst lib/ && !/perl|systemd/ { print $2 }')
  fetch_packages "$EDGESWARM_CACHE/chrony" chrony "${libraries[@]}"
}

# The DHCP server of tests/lib/dhcp.py, and the libraries for it that this machine lacks.
fetch_dnsmasq() {
  local libraries
  mapfile -t libraries < <(apt-get -s --no-install-recommends --no-upgrade install dnsmasq-base | awk '/^Inst lib/ && !/systemd/ { print $2 }')
  fetch_packages "$EDGESWARM_CACHE/dnsmasq" dnsmasq-base "${libraries[@]}"
}

# The servers and the clients of tests/e2e/network/test_followed_service.py.
fetch_protocol_programs() {
  fetch_packages "$EDGESWARM_CACHE/wireguard" wireguard-go wireguard-tools || return
  [[ -x $EDGESWARM_CACHE/video/bin/mediamtx ]] ||
    { command -v micromamba >/dev/null && micromamba create -q -y -p "$EDGESWARM_CACHE/video" -c conda-forge mediamtx=1.17.1 ffmpeg; }
}

# Podman, the other engine of a laptop, and the libraries for it that this machine lacks. Installed, it would add units to systemd.
fetch_podman() {
  local libraries
  mapfile -t libraries < <(apt-get -s --no-install-recommends --no-upgrade install podman | awk '/^Inst lib/ && !/systemd/ { print $2 }')
  fetch_packages "$EDGESWARM_CACHE/podman" podman conmon "${libraries[@]}"
}

# Both engines with all that they need, for tests/lib/workstation.py, and the tools for its network and its base image.
fetch_engines() {
  local needed programs=(docker.io iptables podman uidmap)
  ./dev setup lab mmdebstrap slirp4netns
  ! apt-cache show docker-cli 2>/dev/null | grep . >/dev/null || programs+=(docker-cli) # Debian 13 has it in a package of its own.
  mapfile -t needed < <(apt-get -s --no-install-recommends --no-upgrade install "${programs[@]}" | awk '/^Inst/ && $3 !~ /^\[/ { print $2 }')
  fetch_packages "$EDGESWARM_CACHE/engines" "${programs[@]}" "${needed[@]}"
}

# A registry, and the tools to fill it.
fetch_registry() {
  ./dev setup openssl skopeo
  command -v docker-registry >/dev/null ||
    fetch_from_package docker-registry usr/bin/docker-registry "$EDGESWARM_CACHE/bin"
}

# Puts PROGRAM of the newest version of a package of conda-forge into DIRECTORY. Arguments: package, program, directory. 1 if it
# cannot be fetched, or if this machine has no micromamba.
fetch_from_conda() {
  [[ ! -x $3/$2 ]] || return 0
  command -v micromamba >/dev/null && micromamba create -q -y -p "$EDGESWARM_CACHE/conda-$1" -c conda-forge "$1" &&
    install -D "$EDGESWARM_CACHE/conda-$1/bin/$2" "$3/$2"
}

# With MkDocs 1.4.2 of Debian 12, the pages refer to scripts that the site lacks.
fetch_mkdocs() {
  [[ -x $EDGESWARM_CACHE/mkdocs/bin/mkdocs ]] ||
    { command -v micromamba >/dev/null && micromamba create -q -y -p "$EDGESWARM_CACHE/mkdocs" -c conda-forge mkdocs=1.6.1; }
}

# Traefik for x86-64. Arguments: directory in the cache, version and build, checksum of the program.
fetch_traefik() {
  local directory=$EDGESWARM_CACHE/$1 sha256=$3
  [[ ! -x $directory/traefik ]] || return 0
  fetch_from_conda "traefik=$2" traefik "$directory.new" &&
    sha256sum --check --status <<<"$sha256  $directory.new/traefik" && mv -T "$directory.new" "$directory"
  rm -rf "$directory.new" "$EDGESWARM_CACHE"/conda-traefik=*
  [[ -x $directory/traefik ]]
}

# Unpacks only the client from a package of a Debian suite, so that no Docker daemon starts here. Arguments: suite, package,
# directory. 1 if it cannot be fetched, or does not run on this machine. Needs third_party.bash.
fetch_docker_from_suite() (
  [[ ! -x $3/docker ]] || exit 0
  private_apt=$(mktemp -d "$EDGESWARM_CACHE/apt.XXXXXX")
  trap 'rm -rf "$private_apt"' EXIT
  read -r main _ < <(debian_mirrors)
  write_private_apt_configuration "$(dpkg --print-architecture)" <<<"deb [${debian_keyring:?}] $main $1 main"
  private_apt_get update && APT_CONFIG=$private_apt/apt.conf fetch_from_package "$2" usr/bin/docker "$private_apt" &&
    "$private_apt/docker" --version && install -D "$private_apt/docker" "$3/docker"
)

# conda-forge is usually ahead of Debian. Debian 12 has 20.10; its tests are skipped once the mirrors have dropped it.
fetch_docker_clients() {
  local newest=$EDGESWARM_CACHE/docker-newest
  fetch_from_conda docker-cli docker "$newest" || fetch_docker_from_suite sid docker-cli "$newest" ||
    fetch_docker_from_suite stable docker-cli "$newest" || die "cannot fetch a client of Docker; check the network"
  fetch_docker_from_suite bookworm docker.io "$EDGESWARM_CACHE/docker-oldest" || warn "cannot fetch Docker's client 20.10"
}

# The programs of other people that tests/e2e and tests/bench/test_costs.py use. Only test_tools.py skips those that are missing.
fetch_e2e_tools() {
  local collections=$EDGESWARM_CACHE/ansible/ansible_collections/community
  ./dev setup e2fsprogs ethtool fish groff-base jq openssl tmux zsh "$(uname -m)" # tests make packages, which list the sources of the product
  ./dev setup python3-hypothesis tini # for tests/differential; Docker needs tini for `init: true`
  ./dev setup btrfs-progs xfsprogs    # for the disks of tests/lib/changing_disks.py
  command -v ansible-playbook >/dev/null || ./dev setup ansible-core || warn "cannot install Ansible"
  command -v chromium >/dev/null || ./dev setup chromium fonts-dejavu-core || warn "cannot install Chromium"
  fetch_registry || warn "cannot fetch docker-registry"
  fetch_example_programs || warn "cannot fetch the programs of the examples"
  fetch_dbmate || warn "cannot fetch dbmate"
  fetch_host_programs || warn "cannot fetch NetworkManager, ufw and the other programs of a board"
  fetch_stateful_programs || warn "cannot fetch RabbitMQ and MariaDB"
  fetch_dnsmasq || warn "cannot fetch dnsmasq"
  fetch_protocol_programs || warn "cannot fetch WireGuard, MediaMTX and ffmpeg"
  fetch_chrony || warn "cannot fetch chrony"
  # shellcheck disable=SC2046 # the name of a package
  fetch_packages "$EDGESWARM_CACHE/bindfs" bindfs $(apt-cache depends bindfs | awk '/Depends: libfuse/ { print $2 }') || warn "cannot fetch bindfs"
  # shellcheck disable=SC2046 # the name of a package
  fetch_packages "$EDGESWARM_CACHE/exfat" exfatprogs exfat-fuse $(apt-cache depends exfat-fuse | awk '/Depends: libfuse/ { print $2 }') ||
    warn "cannot fetch the programs for exFAT"
  fetch_podman || warn "cannot fetch Podman"
  command -v gpg-agent >/dev/null || ./dev setup gnupg || warn "cannot install GnuPG"
  fetch_packages "$EDGESWARM_CACHE/pass" golang-docker-credential-helpers pass tree || warn "cannot fetch docker-credential-pass"
  [[ -x $EDGESWARM_CACHE/tofu/bin/tofu ]] ||
    micromamba create -q -y -p "$EDGESWARM_CACHE/tofu" -c conda-forge opentofu terraform-provider-docker=4.2.0 || warn "cannot fetch OpenTofu"
  fetch_login_programs || warn "cannot fetch sshd and sudo"
  fetch_stock_system || warn "cannot fetch Debian 13 with cloud-init"
  fetch_from_conda caddy=2.11.2 caddy "$EDGESWARM_CACHE/bin" || warn "cannot fetch Caddy"
  [[ -x $EDGESWARM_CACHE/bin/pebble ]] || fetch_from_package pebble usr/bin/pebble "$EDGESWARM_CACHE/bin" || warn "cannot fetch Pebble"
  fetch_from_conda ntfy=2.21.0 ntfy "$EDGESWARM_CACHE/bin" || warn "cannot fetch ntfy"
  fetch_from_conda docker-compose=5.5.1 docker-compose "$EDGESWARM_CACHE/bin" || warn "cannot fetch Docker Compose"
  [[ -x $EDGESWARM_CACHE/bin/rclone ]] || fetch_from_package rclone usr/bin/rclone "$EDGESWARM_CACHE/bin" || warn "cannot fetch rclone"
  fetch_traefik traefik 3.7.1=h1266ff2_0 d7c2a9516e14603c86653449dbca21a8cdad7169c6a434d2178be9d36f81f158 ||
    warn "cannot fetch Traefik, or its checksum is wrong"
  fetch_traefik traefik-3.0 3.0.0=h35146e1_0 ebd62aaf3a11df68085ab7ea43049dee0f14eab82e5030728f146503ff357f8e ||
    warn "cannot fetch Traefik 3.0, or its checksum is wrong"
  # Installed, it would need the debug symbols of the C library, and so perhaps an upgrade of it.
  fetch_packages "$EDGESWARM_CACHE/valgrind" valgrind || warn "cannot fetch valgrind"
  command -v prometheus >/dev/null || fetch_from_package prometheus usr/bin/prometheus "$EDGESWARM_CACHE/bin" ||
    warn "cannot fetch Prometheus"
  # Debian 13 has it in a package of its own.
  command -v promtool >/dev/null || fetch_from_package promtool usr/bin/promtool "$EDGESWARM_CACHE/bin" ||
    fetch_from_package prometheus usr/bin/promtool "$EDGESWARM_CACHE/bin" || warn "cannot fetch promtool"
  [[ -d $collections/docker ]] ||
    fetch_from_package ansible usr/lib/python3/dist-packages/ansible_collections/community/docker "$collections" ||
    warn "cannot fetch the Docker modules of Ansible"
}
