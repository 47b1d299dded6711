#include "core/model/capability.h"

#include "core/base/ascii.h"

namespace es {

std::optional<uint64_t> capability_bits(std::string_view name) {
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
