#include "platform/linux/cgroup/self_protection.h"

#include <sched.h>
#include <sys/resource.h>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::cgroup {

namespace {

// "0::/system.slice/edgeswarm.service" -> "/system.slice/edgeswarm.service"; empty at the root.
std::string own_path(const std::string& proc_self) {
  const std::string text = os::read_small_file(proc_self + "/cgroup").value_or("");
  const size_t begin = text.find("0::/");
  if (begin == std::string::npos) return "";
  const std::string path = text.substr(begin + 3, text.find('\n', begin) - begin - 3);
  return path == "/" ? "" : path;
}

bool raise_memory_min(const std::string& path, int64_t memory_bytes) {
  const auto text = os::read_small_file(path);
  if (!text.ok()) return false;
  if (text->starts_with("max") || leading_number<int64_t>(*text) >= memory_bytes) return true;
  return os::write_small_file(path, std::to_string(memory_bytes)).ok();
}

}  // namespace

std::vector<std::string> protect_daemon(const Host& host, int64_t memory_bytes,
                                        const std::string& proc_self) {
  std::vector<std::string> refused;
  if (!os::write_small_file(proc_self + "/oom_score_adj", std::to_string(kDaemonOomScoreAdj))
           .ok()) {
    refused.push_back("cannot lower the OOM score of the daemon (needs CAP_SYS_RESOURCE)");
  }
  if (host.layout != Layout::kV2 || !host.has("memory")) return refused;
  // A cgroup's guarantee is limited by its parent's, so every cgroup up to the root needs it.
  for (std::string path = own_path(proc_self); !path.empty(); path.resize(path.rfind('/'))) {
    if (raise_memory_min(host.unified + path + "/memory.min", memory_bytes)) continue;
    refused.push_back("cannot reserve memory for the daemon in cgroup " + path);
  }
  return refused;
}

void prefer_this_thread(const Host& host) {
  // This weighs as much as 28 ordinary threads.
  constexpr int kControlNiceness = -15;
  if (host.layout != Layout::kV2 || !host.has("cpu") || own_path("/proc/self").empty()) return;
  const sched_param none{};
  if (sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &none) == 0)
    setpriority(PRIO_PROCESS, 0, kControlNiceness);  // on Linux, this affects only the thread
}

}  // namespace es::cgroup
