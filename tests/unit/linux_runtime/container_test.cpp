// Real containers: how they start and end, and what they see.

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <set>
#include <thread>

#include "doctest/doctest.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

ES_CONTAINER_TEST("exit code, both output streams and an unfinished line") {
  Sandbox sandbox;
  const auto config = sandbox.script("echo out; echo err >&2; printf unfinished; exit 42");
  const std::string text = sandbox.run(config);  // the order varies, because there are two pipes
  CHECK(text.find("out\n") != std::string::npos);
  CHECK(text.find("!err\n") != std::string::npos);
  CHECK(text.find("unfinished") != std::string::npos);
  CHECK(text.size() == std::string("out\n!err\nunfinished").size());
  REQUIRE(sandbox.started(config.task));
  CHECK(sandbox.started(config.task)->pid > 0);
  REQUIRE(sandbox.exited(config.task));
  CHECK(sandbox.exited(config.task)->exit_code == 42);
  CHECK(sandbox.exited(config.task)->signal == 0);
  CHECK_FALSE(sandbox.exited(config.task)->oom_killed);
  CHECK(sandbox.exited(config.task)->at.ns > 0);
}

ES_CONTAINER_TEST("a container that cannot start gives a clear error") {
  Sandbox sandbox;
  struct Case {
    const char* name;
    std::function<void(ports::ContainerConfig&)> change;
    const char* reason;
  };
  const Case cases[] = {
      {"no such program", [](auto& c) { c.args = {"/bin/nope"}; },
       "executable file `/bin/nope` not found"},
      {"no command", [](auto& c) { c.args = {}; }, "no command specified"},
      {"unknown user", [](auto& c) { c.user = "nobody-here"; },
       "unable to find user nobody-here: no matching entries"},
      {"unknown group", [](auto& c) { c.user = "web:nogroup"; }, "unable to find group nogroup"},
      {"bind source missing",
       [](auto& c) { c.mounts = {Mount{MountType::kBind, "/does/not/exist", "/mnt"}}; },
       "bind source path does not exist: /does/not/exist"},
      {"mount over the root", [](auto& c) { c.mounts = {Mount{MountType::kTmpfs, "", "/"}}; },
       "invalid mount target"},
      {"mount above the root",
       [](auto& c) { c.mounts = {Mount{MountType::kTmpfs, "", "/a/../../b"}}; },
       "invalid mount target"},
      {"volume with a path",
       [](auto& c) { c.mounts = {Mount{MountType::kVolume, "../x", "/mnt"}}; },
       "invalid volume name"},
      {"relative working directory", [](auto& c) { c.dir = "here"; },
       "needs to be an absolute path"},
      {"unknown capability", [](auto& c) { c.capability_add = {"FLY"}; },
       "unknown capability: \"FLY\""},
      {"unknown signal", [](auto& c) { c.stop_signal = "SIGWHAT"; }, "invalid signal: SIGWHAT"},
      {"zero byte in the environment", [](auto& c) { c.env = {std::string("A=\0b", 4)}; },
       "must be UTF-8"},
      {"no root file system", [](auto& c) { c.rootfs = "/does/not/exist"; }, "/does/not/exist"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    auto config = sandbox.script("true");
    one.change(config);
    const std::string outcome = sandbox.run(config);
    CAPTURE(outcome);
    CHECK(outcome.starts_with("start failed: "));
    CHECK(outcome.find(one.reason) != std::string::npos);
    CHECK(outcome.find('\n') == std::string::npos);
    CHECK_FALSE(sandbox.exited(config.task));
    sandbox.runtime().remove(config.task);
  }
}

ES_CONTAINER_TEST("environment, working directory, user, groups and host name") {
  Sandbox sandbox;
  auto config = sandbox.script(
      "echo $GREETING $HOME; pwd; id -u; id -g; id -G; hostname; "
      "cat /etc/hostname; grep Groups: /proc/self/status");
  config.env = {"GREETING=hei \"quoted\" \\ ä"};
  config.dir = "/data";
  config.user = "web";
  config.groups = {"2000"};
  config.hostname = "board-7";
  CHECK(sandbox.run(config) ==
        "hei \"quoted\" \\ ä /home/web\n/data\n1001\n1002\n1002 1003 "
        "2000\nboard-7\nboard-7\nGroups:\t1002 1003 2000 \n");
}

ES_CONTAINER_TEST("/etc/hosts names the container and what the service adds") {
  Sandbox sandbox;
  auto config = sandbox.script("cat /etc/hosts");
  config.hostname = "board-7";
  config.hosts = {"10.1.2.3 database db"};
  const std::string text = sandbox.run(config);
  CHECK(text.find("127.0.0.1\tlocalhost\n") == 0);
  CHECK(text.find("127.0.1.1\tboard-7\n10.1.2.3 database db\n") != std::string::npos);
}

ES_CONTAINER_TEST("the node's files in a container are writable only if the root file system is") {
  Sandbox sandbox;
  auto config = sandbox.script(
      "for f in hostname hosts resolv.conf; do (echo x >> /etc/$f) 2>/dev/null && echo $f; done");
  CHECK(sandbox.run(config) == "hostname\nhosts\nresolv.conf\n");
  config = sandbox.script(config.args[2]);
  config.read_only = true;
  CHECK(sandbox.run(config).empty());
}

ES_CONTAINER_TEST("mounts: bind, read-only bind, tmpfs, volume; and a read-only root") {
  Sandbox sandbox;
  std::ofstream(sandbox.directory() + "/given") << "from the node\n";
  auto config = sandbox.script(
      "cat /given; touch /given 2>&1; touch /mnt/scratch/x && echo scratch; "
      "touch /mnt/vol/kept && echo volume; touch /new 2>&1; grep ' /mnt/scratch ' /proc/mounts");
  config.read_only = true;
  config.mounts = {Mount{MountType::kTmpfs, "", "/mnt/scratch", false, MountPropagation::kRprivate,
                         1 << 20, 0700},
                   Mount{MountType::kBind, sandbox.directory() + "/given", "/given", true},
                   Mount{MountType::kVolume, "data", "/mnt/vol"}};
  const std::string text = sandbox.run(config);
  CAPTURE(text);
  CHECK(text.find("from the node\ntouch: /given: Read-only file system\nscratch\nvolume\n") == 0);
  CHECK(text.find("touch: /new: Read-only file system\n") != std::string::npos);
  CHECK(text.find("size=1024k,mode=700") != std::string::npos);
  CHECK(os::exists(sandbox.directory() + "/volumes/data/_data/kept"));
}

ES_CONTAINER_TEST("network none has a working loopback, network host is that of the node") {
  Sandbox sandbox;
  CHECK(sandbox.run(sandbox.script(
            "ip -o link | wc -l; ip addr show lo | grep -c 'inet 127.0.0.1'")) == "1\n1\n");
  auto host = sandbox.script("stat -L -c %i /proc/self/ns/net");
  host.network = ports::NetworkMode::kHost;
  struct stat mine{};
  REQUIRE(stat("/proc/self/ns/net", &mine) == 0);
  CHECK(sandbox.run(host) == std::to_string(mine.st_ino) + "\n");
}

ES_CONTAINER_TEST("Docker's capabilities, masked paths and system call filter") {
  Sandbox sandbox;
  CHECK(sandbox.run(sandbox.script("true"))
            .empty());  // compiles the filter, which the next container uses, too
  const std::string text = sandbox.run(
      sandbox.script("grep CapEff /proc/self/status; grep Seccomp: /proc/self/status; "
                     "wc -c < /proc/keys; unshare -m true 2>&1; "
                     "echo 1 2>/dev/null > /proc/sys/kernel/pid_max || echo read-only"));
  CHECK(text ==
        "CapEff:\t00000000a80425fb\nSeccomp:\t2\n0\nunshare: unshare(0x20000): Operation not "
        "permitted\nread-only\n");
  auto dropped = sandbox.script("grep CapBnd /proc/self/status");
  dropped.capability_drop = {"ALL"};
  dropped.capability_add = {"NET_BIND_SERVICE", "CAP_KILL"};
  CHECK(sandbox.run(dropped) == "CapBnd:\t0000000000000420\n");
}

ES_CONTAINER_TEST("ulimits and sysctls reach the container") {
  Sandbox sandbox;
  auto config = sandbox.script("ulimit -n; ulimit -Hn; cat /proc/sys/kernel/shm_rmid_forced");
  config.ulimits = {Ulimit{"nofile", 512, 1024}};
  config.sysctls = {{"kernel.shm_rmid_forced", "1"}};
  CHECK(sandbox.run(config) == "512\n1024\n1\n");
}

ES_CONTAINER_TEST("all users may listen at low ports and ping, unless the service says otherwise") {
  const std::string show = "cd /proc/sys/net/ipv4; cat ip_unprivileged_port_start ping_group_range";
  for (const std::string& oci_runtime : installed_oci_runtimes()) {
    CAPTURE(oci_runtime);
    Sandbox sandbox(oci_runtime);
    CHECK(sandbox.run(sandbox.script(show)) == "0\n0\t2147483647\n");
    auto own = sandbox.script(show);
    own.sysctls = {{"net/ipv4/ip_unprivileged_port_start", "500"},
                   {"net.ipv4.ping_group_range", "7 8"}};
    CHECK(sandbox.run(own) == "500\n7\t8\n");
  }
}

ES_CONTAINER_TEST("stop sends the configured signal, and SIGKILL after the grace period") {
  Sandbox sandbox;
  auto graceful =
      sandbox.script("trap 'echo bye; exit 7' USR1; echo ready; while :; do sleep 0.01; done");
  graceful.stop_signal = "SIGUSR1";
  auto ignores_signal = sandbox.script("trap '' TERM; echo ready; while :; do sleep 0.01; done");
  ignores_signal.stop_grace_period = milliseconds(100);
  for (const auto& config : {graceful, ignores_signal}) {
    sandbox.runtime().start(config);
    REQUIRE(sandbox.wait_until([&] { return sandbox.output(config.task) == "ready\n"; }));
    sandbox.runtime().stop(config.task);
    sandbox.runtime().stop(config.task);  // a second call has no effect
    REQUIRE(sandbox.wait_for_exit(config.task));
  }
  CHECK(sandbox.exited(graceful.task)->exit_code == 7);
  CHECK(sandbox.output(graceful.task) == "ready\nbye\n");
  CHECK(sandbox.exited(ignores_signal.task)->exit_code == 137);
  CHECK(sandbox.exited(ignores_signal.task)->signal == 9);
  CHECK_FALSE(sandbox.exited(ignores_signal.task)->oom_killed);
}

ES_CONTAINER_TEST(
    "with an init the command is not process 1: signals end it, and orphans are reaped") {
  Sandbox sandbox;
  const auto with_init = [&](const std::string& text) {
    auto config = sandbox.script(text);
    config.init = true;
    config.read_only = true;
    return config;
  };
  // without an init, process 1 ignores SIGTERM
  auto stopped = with_init("echo ready; exec sleep 1000");
  sandbox.runtime().start(stopped);
  REQUIRE(sandbox.wait_until([&] { return sandbox.output(stopped.task) == "ready\n"; }));
  sandbox.runtime().stop(stopped.task);
  REQUIRE(sandbox.wait_for_exit(stopped.task));
  CHECK(sandbox.exited(stopped.task)->exit_code == 143);

  const auto orphan =
      with_init("(sleep 0.05 &); sleep 0.3; cat /proc/[0-9]*/status | grep -c zombie; exit 7");
  CHECK(sandbox.run(orphan) == "0\n");
  CHECK(sandbox.exited(orphan.task)->exit_code == 7);

  auto by_name = with_init("");
  by_name.env = {"PATH=/nowhere:/bin"};
  by_name.args = {"echo", "found"};
  CHECK(sandbox.run(by_name) == "found\n");
  auto missing = with_init("");
  missing.args = {"nope"};
  CHECK(sandbox.run(missing) == "!docker-init: cannot execute nope\n");
  CHECK(sandbox.exited(missing.task)->exit_code == 127);
}

ES_CONTAINER_TEST("a terminal replaces all three standard streams, and its output is logged") {
  for (const bool init : {false, true}) {
    Sandbox sandbox;
    auto config = sandbox.script(
        "for f in 0 1 2; do [ -t $f ] && echo $f; done; echo error >&2; [ -c /dev/console ] && "
        "echo hi > /dev/tty; exit 3");
    config.tty = true;
    config.init = init;
    CHECK(sandbox.run(config) == "0\r\n1\r\n2\r\nerror\r\nhi\r\n");
    REQUIRE(sandbox.exited(config.task));
    CHECK(sandbox.exited(config.task)->exit_code == 3);
  }
  Sandbox sandbox;
  // There is neither input nor an end of input
  auto reader = sandbox.script("echo ready; read line; echo end");
  reader.tty = true;
  reader.stop_grace_period = milliseconds(100);
  sandbox.runtime().start(reader);
  REQUIRE(sandbox.wait_until([&] { return sandbox.output(reader.task) == "ready\r\n"; }));
  sandbox.runtime().stop(reader.task);
  REQUIRE(sandbox.wait_for_exit(reader.task));
  CHECK(sandbox.output(reader.task) == "ready\r\n");
}

ES_CONTAINER_TEST("standard input is empty, or stays open") {
  Sandbox sandbox;
  for (const bool is_open : {false, true}) {
    auto config = sandbox.script("{ timeout 0.2 cat; } 2>/dev/null; echo $?");
    config.open_stdin = is_open;
    CHECK(sandbox.run(config) == (is_open ? "143\n" : "0\n"));
  }
}

ES_CONTAINER_TEST("the log keeps as much output as the service wants, or none") {
  Sandbox sandbox;
  struct Case {
    int64_t log_bytes;
    uintmax_t at_least;
    uintmax_t at_most;
  };
  for (const Case& one : {Case{kMaxLogBytes, 150'000, 200'000}, Case{40 << 10, 20 << 10, 40 << 10},
                          Case{1, 16 << 10, 32 << 10}, Case{0, 0, 0}}) {
    auto config = sandbox.script("i=0; while [ $i -lt 1500 ]; do echo $i; echo " +
                                 std::string(60, 'x') + "; i=$((i + 1)); done");
    config.log_bytes = one.log_bytes;
    const std::string text = sandbox.run(config);
    uintmax_t bytes = 0;
    for (const auto& file :
         std::filesystem::directory_iterator(sandbox.runtime().log_directory(config.task)))
      bytes += file.file_size();
    CAPTURE(one.log_bytes);
    CHECK(bytes >= one.at_least);
    CHECK(bytes <= one.at_most);
    CHECK(text.ends_with(one.log_bytes == 0 ? "" : "x\n"));
    CHECK(sandbox.exited(config.task)->exit_code == 0);
  }
}

ES_CONTAINER_TEST("a task that is stopped while it starts or waits also ends") {
  Sandbox sandbox;
  std::vector<ports::ContainerConfig> configs;
  for (int i = 0; i < 12; ++i) configs.push_back(sandbox.script("exec sleep 1000"));
  for (auto& config : configs) {
    config.stop_grace_period = milliseconds(0);
    sandbox.runtime().start(config);
  }
  sandbox.turn();  // eight are starting, four wait
  for (const auto& config : configs) sandbox.runtime().stop(config.task);
  for (const auto& config : configs) CHECK(sandbox.wait_for_exit(config.task));
  int cancelled = 0;
  for (const auto& config : configs) cancelled += sandbox.failed(config.task) != nullptr;
  CHECK(cancelled == 4);
}

ES_CONTAINER_TEST("twenty containers start at once, run, and leave nothing behind") {
  Sandbox sandbox;
  std::vector<ports::ContainerConfig> configs;
  for (int i = 0; i < 20; ++i)
    configs.push_back(sandbox.script("echo " + std::to_string(i) + "; exec sleep 1000"));
  for (const auto& config : configs) sandbox.runtime().start(config);
  for (size_t i = 0; i < configs.size(); ++i) {
    const TaskId task = configs[i].task;
    CHECK(sandbox.wait_until([&] { return sandbox.output(task) == std::to_string(i) + "\n"; }));
    CHECK(sandbox.wait_until([&] { return sandbox.started(task) != nullptr; }));
  }
  for (const auto& config : configs)
    sandbox.runtime().remove(config.task);  // kills it first if it runs
  for (const auto& config : configs) CHECK(sandbox.wait_for_exit(config.task));
  for (const char* rest : {"/tasks", "/logs"}) {
    CHECK(sandbox.wait_until(
        [&] { return std::filesystem::is_empty(sandbox.options().run_directory + rest); }));
  }
  for (const std::string& tree : cgroup::detect().hierarchies) {
    for (const auto& config : configs) {
      const std::string left =
          tree + sandbox.options().cgroup_parent + "/" + config.task.to_string();
      CAPTURE(left);
      CHECK(sandbox.wait_until([&] { return !os::exists(left); }));
    }
  }
}

ES_CONTAINER_TEST("an ended container keeps its result and its log, and needs little memory") {
  Sandbox sandbox;
  const auto config = sandbox.script("echo done");
  CHECK(sandbox.run(config) == "done\n");
  const std::string directory =
      sandbox.options().run_directory + "/tasks/" + config.task.to_string();
  std::set<std::string> kept;
  for (const auto& entry : std::filesystem::directory_iterator(directory))
    kept.insert(entry.path().filename());
  CHECK(kept == std::set<std::string>{"exit", "started"});
  CHECK_FALSE(os::exists(sandbox.options().run_directory + "/engine/" + config.task.to_string()));
  for (const std::string& tree : cgroup::detect().hierarchies) {
    const std::string left = tree + sandbox.options().cgroup_parent + "/" + config.task.to_string();
    CHECK(sandbox.wait_until([&] { return !os::exists(left); }));
  }
  const auto adopted = sandbox.restart();
  REQUIRE(adopted.size() == 1);
  CHECK(std::get<ports::ContainerExited>(adopted[0].last).exit_code == 0);
}

// A file server that accepts requests and never responds.
class SilentServer {
 public:
  explicit SilentServer(const std::string& directory)
      : directory_(directory), device_(open("/dev/fuse", O_RDWR | O_CLOEXEC)) {
    std::filesystem::create_directories(directory);
    const std::string options =
        "fd=" + std::to_string(device_) + ",rootmode=40000,user_id=0,group_id=0";
    is_mounted_ =
        device_ >= 0 && mount("silent", directory.c_str(), "fuse", 0, options.c_str()) == 0;
  }
  ~SilentServer() {
    if (device_ >= 0) close(device_);  // pending requests fail
    if (is_mounted_) umount2(directory_.c_str(), MNT_DETACH);
  }
  bool is_mounted() const { return is_mounted_; }

 private:
  std::string directory_;
  int device_;
  bool is_mounted_ = false;
};

ES_CONTAINER_TEST("a bind mount from a hanging file server only blocks its own task") {
  if (skipped_unless(access("/dev/fuse", R_OK | W_OK) == 0, "needs /dev/fuse")) return;
  Sandbox sandbox;
  std::vector<ports::ContainerConfig> stuck;
  {
    const SilentServer server(sandbox.directory() + "/nas");
    REQUIRE(server.is_mounted());
    for (int i = 0; i < 8; ++i) {  // as many as can start at once
      stuck.push_back(sandbox.script("true"));
      stuck.back().mounts = {Mount{MountType::kBind, sandbox.directory() + "/nas/data", "/mnt"}};
      sandbox.runtime().start(stuck.back());
    }
    CHECK(sandbox.run(sandbox.script("echo here")) == "here\n");
    for (const auto& config : stuck) CHECK(sandbox.failed(config.task) == nullptr);
  }
  for (const auto& config : stuck) {
    REQUIRE(sandbox.wait_for_exit(config.task));
    CHECK(sandbox.failed(config.task)->reason.find("bind source path does not exist") !=
          std::string::npos);
  }
}

ES_CONTAINER_TEST("a container that started while the daemon was paused keeps running") {
  Sandbox sandbox({}, milliseconds(300));
  const auto config = sandbox.script("echo ready; exec sleep 1000");
  sandbox.runtime().start(config);
  sandbox.turn();  // started
  const auto begun = std::chrono::steady_clock::now();
  while (sandbox.output(config.task) != "ready\n" ||
         std::chrono::steady_clock::now() - begun < std::chrono::milliseconds(400)) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  CHECK(sandbox.wait_until(
      [&] { return sandbox.started(config.task) || sandbox.failed(config.task); }));
  CHECK(sandbox.started(config.task) != nullptr);
  sandbox.runtime().remove(config.task);
  CHECK(sandbox.wait_for_exit(config.task));
}

ES_CONTAINER_TEST("runc works as well as crun") {
  if (skipped_unless(find_oci_runtime("/usr/sbin/runc").ok(), "there is no runc on this machine"))
    return;
  Sandbox sandbox("/usr/sbin/runc");
  auto config = sandbox.script(
      "echo $0; grep Seccomp: /proc/self/status; exec dd if=/dev/zero of=/dev/null bs=64M count=1");
  config.resources.limits.memory_bytes = 16 << 20;
  CHECK(sandbox.run(config) == "/bin/sh\nSeccomp:\t2\n");
  CHECK(sandbox.exited(config.task)->oom_killed);
  auto wrong = sandbox.script("true");
  wrong.args = {"/bin/nope"};
  const std::string reason = sandbox.run(wrong);
  CAPTURE(reason);
  CHECK(reason.find("/bin/nope") != std::string::npos);
  CHECK(reason.find("level=") == std::string::npos);
}

ES_CONTAINER_TEST("a task cannot run twice, and the number of waiting starts is limited") {
  Sandbox sandbox;
  const auto config = sandbox.script("sleep 1000");
  sandbox.runtime().start(config);
  REQUIRE(sandbox.wait_until([&] { return sandbox.started(config.task) != nullptr; }));
  sandbox.runtime().start(config);
  REQUIRE(sandbox.wait_until([&] { return sandbox.failed(config.task) != nullptr; }));
  CHECK(sandbox.failed(config.task)->reason.find("started before") != std::string::npos);
  std::vector<ports::ContainerConfig> flood(513, sandbox.script("true"));
  flood.back() = sandbox.script("true");
  for (const auto& one : flood) sandbox.runtime().start(one);
  REQUIRE(sandbox.wait_until([&] { return sandbox.failed(flood.back().task) != nullptr; }));
  CHECK(sandbox.failed(flood.back().task)->reason.find("too many") == 0);
}

}  // namespace

}  // namespace es::runtime
