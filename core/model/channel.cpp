#include "core/model/channel.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"

namespace es {

Status check_bundle_name(std::string_view name) {
  constexpr size_t kMaxBundleNameBytes = 63;  // as for the name of a service
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  if (!name.empty() && name.size() <= kMaxBundleNameBytes && std::ranges::all_of(name, is_allowed))
    return {};
  return invalid("the name of a bundle must have 1 to 63 letters, digits, '-' and '_'");
}

Status check_sequence(const std::string& name, const BundleId& bundle, const BundleId& last,
                      const std::string& subject, const char* owner) {
  if (bundle.digest == last.digest || bundle.is_newer_than(last)) return {};
  if (bundle.key_list < last.key_list)
    return precondition(subject + " has an older key list than " + owner +
                        "; create it again with the newest --key-list");
  return precondition(subject + " has sequence " + std::to_string(bundle.sequence) + ", but " +
                      owner + " already has sequence " + std::to_string(last.sequence) +
                      " of bundle \"" + name + "\"; create it again with a higher --sequence");
}

std::string channel_cause(const std::string& text) {
  return shortened(one_line(text), kMaxChannelCauseBytes);
}

Channel channel_named(const std::vector<Channel>& channels, const std::string& name) {
  const auto found = std::ranges::find(channels, name, &Channel::name);
  return found == channels.end() ? Channel{name} : *found;
}

bool yields_to_later_upgrade(const std::vector<Channel>& channels, const BundleId& bundle) {
  return bundle.is_first() && std::ranges::any_of(channels, [&](const Channel& one) {
           const bool is_sound =
               one.upgrade.is_complete || one.outcome == BundleOutcome::kUpgrading;
           return is_sound && one.upgrade.bundle != bundle.digest;
         });
}

}  // namespace es
