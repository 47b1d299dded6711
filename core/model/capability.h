#pragma once
// Names of Linux capabilities (capabilities(7)).

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/ascii.h"

namespace es {

// By number, without "CAP_".
// clang-format off
constexpr std::array<std::string_view, 41> kCapabilityNames = {
    "CHOWN", "DAC_OVERRIDE", "DAC_READ_SEARCH", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID",
    "SETPCAP", "LINUX_IMMUTABLE", "NET_BIND_SERVICE", "NET_BROADCAST", "NET_ADMIN", "NET_RAW",
    "IPC_LOCK", "IPC_OWNER", "SYS_MODULE", "SYS_RAWIO", "SYS_CHROOT", "SYS_PTRACE", "SYS_PACCT",
    "SYS_ADMIN", "SYS_BOOT", "SYS_NICE", "SYS_RESOURCE", "SYS_TIME", "SYS_TTY_CONFIG", "MKNOD",
    "LEASE", "AUDIT_WRITE", "AUDIT_CONTROL", "SETFCAP", "MAC_OVERRIDE", "MAC_ADMIN", "SYSLOG",
    "WAKE_ALARM", "BLOCK_SUSPEND", "AUDIT_READ", "PERFMON", "BPF", "CHECKPOINT_RESTORE"};
// clang-format on

constexpr uint64_t kAllCapabilities = (uint64_t{1} << kCapabilityNames.size()) - 1;

// Accepts Docker's names: "NET_ADMIN", "cap_net_admin", "ALL". Bit n is capability n. Returns
// nothing for other names.
inline std::optional<uint64_t> capability_bits(std::string_view name) {
  constexpr std::string_view kPrefix = "CAP_";
  if (equal_ignoring_case(name.substr(0, kPrefix.size()), kPrefix))
    name.remove_prefix(kPrefix.size());
  if (equal_ignoring_case(name, "ALL")) return kAllCapabilities;
  for (size_t i = 0; i < kCapabilityNames.size(); ++i) {
    if (equal_ignoring_case(kCapabilityNames[i], name)) return uint64_t{1} << i;
  }
  return std::nullopt;
}

}  // namespace es
