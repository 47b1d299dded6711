#include "platform/linux/network/packet_steering.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

#include <array>
#include <charconv>
#include <cstdint>

#include "platform/linux/os/file.h"

namespace es::network {

namespace {

// /sys may show the devices of another network namespace. This mount shows ours, and has no path.
os::FileHandle open_sysfs() {
  const os::FileHandle context(fsopen("sysfs", FSOPEN_CLOEXEC));
  if (!context || fsconfig(context.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0) return {};
  return os::FileHandle(fsmount(context.get(), FSMOUNT_CLOEXEC, 0));
}

// The first 32 processors, in hexadecimal.
std::string processor_mask() {
  cpu_set_t allowed{};
  sched_getaffinity(0, sizeof allowed, &allowed);
  uint32_t mask = 0;
  for (int i = 0; i < 32; ++i) mask |= CPU_ISSET(i, &allowed) ? uint32_t{1} << i : 0;
  std::array<char, 8> text{};
  return {text.data(), std::to_chars(text.begin(), text.end(), mask, 16).ptr};
}

}  // namespace

void steer_packets(const std::string& device) {
  const os::FileHandle sysfs = open_sysfs();
  const std::string path = "class/net/" + device + "/queues/rx-0/rps_cpus";
  const os::FileHandle setting(openat(sysfs.get(), path.c_str(), O_WRONLY | O_CLOEXEC));
  if (setting) os::write_all(setting.get(), processor_mask());
}

}  // namespace es::network
