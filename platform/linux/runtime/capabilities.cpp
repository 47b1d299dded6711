#include "platform/linux/runtime/capabilities.h"

#include <sys/prctl.h>

#include <array>
#include <string_view>

#include "core/base/text.h"
#include "core/model/capability.h"

namespace es::runtime {

namespace {

constexpr std::array<std::string_view, 14> kDockerDefault = {
    "CHOWN",   "DAC_OVERRIDE", "FSETID",           "FOWNER",
    "MKNOD",   "NET_RAW",      "SETGID",           "SETUID",
    "SETFCAP", "SETPCAP",      "NET_BIND_SERVICE", "SYS_CHROOT",
    "KILL",    "AUDIT_WRITE"};

Result<uint64_t> parse(const std::string& name) {
  const auto bits = capability_bits(name);
  return bits ? Result<uint64_t>(*bits) : invalid("unknown capability: \"" + name + "\"");
}

// For mounts and namespaces; signals to the container's users; files of any owner in the image.
constexpr std::pair<int, const char*> kRequiredCapabilities[] = {
    {21, "CAP_SYS_ADMIN"}, {5, "CAP_KILL"}, {1, "CAP_DAC_OVERRIDE"}};

}  // namespace

std::vector<std::string> capability_names(uint64_t bounding) {
  std::vector<std::string> names;
  for (size_t i = 0; i < kCapabilityNames.size(); ++i) {
    if (bounding >> i & 1) names.push_back("CAP_" + std::string(kCapabilityNames[i]));
  }
  return names;
}

uint64_t own_bounding_set() {
  uint64_t bits = 0;
  for (size_t i = 0; i < kCapabilityNames.size(); ++i) {
    if (prctl(PR_CAPBSET_READ, i, 0, 0, 0) == 1) bits |= uint64_t{1} << i;
  }
  return bits;
}

Result<std::vector<std::string>> resolve_capabilities(const std::vector<std::string>& add,
                                                      const std::vector<std::string>& drop,
                                                      uint64_t bounding) {
  uint64_t added = 0;
  uint64_t dropped = 0;
  for (const std::string& name : drop) {
    ES_TRY(const uint64_t bits, parse(name));
    dropped |= bits;
  }
  for (const std::string& name : add) {
    ES_TRY(const uint64_t bits, parse(name));
    if (bits != kAllCapabilities && (bits & bounding) == 0)
      return invalid("capability " + name + " is not available on this machine");
    added |= bits;
  }
  uint64_t defaults = 0;
  for (const std::string_view name : kDockerDefault) defaults |= capability_bits(name).value_or(0);
  const uint64_t granted = dropped == kAllCapabilities ? added
                           : added == kAllCapabilities ? kAllCapabilities & ~dropped
                                                       : (defaults & ~dropped) | added;
  return capability_names(granted & bounding);
}

Status check_privileges(const std::string& proc_status) {
  constexpr std::string_view kKey = "CapEff:\t";
  const size_t at = proc_status.find(kKey);
  const uint64_t effective =
      at == std::string::npos ? 0
                              : leading_number<uint64_t>(proc_status.substr(at + kKey.size()), 16);
  std::vector<std::string> missing;
  for (const auto& [number, name] : kRequiredCapabilities) {
    if ((effective >> number & 1) == 0) missing.emplace_back(name);
  }
  if (missing.empty()) return {};
  return precondition("cannot run containers without " + joined_with(missing, ", ") +
                      ": start the daemon as root");
}

}  // namespace es::runtime
