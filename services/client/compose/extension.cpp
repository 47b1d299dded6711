#include "services/client/compose/extension.h"

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/closest_match.h"
#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "services/client/compose/project.h"

namespace es::client::compose {

namespace {

// The mapping that has an `x-edgeswarm`.
enum class ExtensionPlace : uint8_t { kFile, kService, kVolume, kServiceOrVolume, kPort, kOther };

struct ExtensionSetting {
  std::string_view key;
  ExtensionPlace place;
  Status (*check)(const Value& value);
};

Status check_defaults(const Value& value) {
  if (value.text == "compose" || value.text == "swarm") return {};
  return value.make_error("must be compose or swarm");
}

Status check_spread(const Value& value) {
  ES_CHECK(bool_of(value));
  return {};
}

Status check_mirror_setting(const Value& value) {
  const Status valid =
      check_mirror_label(value.key == "mirror" ? kMirrorLabel : kFailoverLabel, value.text);
  return valid.ok() ? valid : value.make_error(valid.error().message);
}

Status check_port_source(const Value& value) {
  if (value.text == "keep" || value.text == "node") return {};
  return value.make_error("must be keep or node");
}

Status check_floating_setting(const Value& value) {
  return value.text == "follow" ? Status() : value.make_error("can only be follow");
}

constexpr ExtensionSetting kExtensionSettings[] = {
    {"defaults", ExtensionPlace::kFile, check_defaults},
    {"spread", ExtensionPlace::kFile, check_spread},
    {"mirror", ExtensionPlace::kServiceOrVolume, check_mirror_setting},
    {"failover", ExtensionPlace::kServiceOrVolume, check_mirror_setting},
    {kFloatingAddressKey, ExtensionPlace::kService, check_floating_setting},
    {"source", ExtensionPlace::kPort, check_port_source}};

const char* place_text(ExtensionPlace place) {
  if (place == ExtensionPlace::kFile) return "at the top of the file";
  if (place == ExtensionPlace::kService) return "of a service";
  return place == ExtensionPlace::kPort ? "in the long form of a port"
                                        : "of a service, or of a volume that is not external";
}

Status check_extension_setting(const Value& value, ExtensionPlace place) {
  const auto setting = std::ranges::find(kExtensionSettings, value.key, &ExtensionSetting::key);
  if (setting == std::end(kExtensionSettings)) {
    std::vector<std::string> known;
    for (const ExtensionSetting& one : kExtensionSettings) known.emplace_back(one.key);
    const auto match = closest_match(value.key, known);
    return value.make_error(
        "x-edgeswarm does not have this key; " +
        (match ? "did you mean " + *match + "?" : "it has " + joined_with(known, ", ")));
  }
  const bool is_service_or_volume =
      place == ExtensionPlace::kService || place == ExtensionPlace::kVolume;
  if (setting->place == ExtensionPlace::kServiceOrVolume ? !is_service_or_volume
                                                         : setting->place != place)
    return value.make_error("this key belongs in an x-edgeswarm " +
                            std::string(place_text(setting->place)) + "; move it there");
  if (value.kind > Value::Kind::kScalar) return value.make_error("must be a single value");
  return setting->check(value);
}

// `keys` leads from the top of the file to `map`. An item of a list has an empty key.
ExtensionPlace place_of(const Value& map, const std::vector<std::string_view>& keys) {
  if (keys.empty()) return ExtensionPlace::kFile;
  if (keys.size() == 2 && keys[0] == "volumes" && !is_external(map)) return ExtensionPlace::kVolume;
  if (keys[0] != "services" && keys[0] != "jobs") return ExtensionPlace::kOther;
  if (keys.size() == 2) return ExtensionPlace::kService;
  return keys.size() == 4 && keys[2] == "ports" ? ExtensionPlace::kPort : ExtensionPlace::kOther;
}

Status check_extensions_below(const Value& parent, std::vector<std::string_view>& keys) {
  for (const Value& child : parent.children) {
    if (child.key == kExtensionKey) {
      if (child && child.kind != Value::Kind::kMapping)
        return child.make_error("must be a mapping, as in `x-edgeswarm: {mirror: 5m}`");
      for (const Value& setting : child.children) {
        if (!setting.overrides || setting)
          ES_CHECK(check_extension_setting(setting, place_of(parent, keys)));
      }
    } else if (child.key.starts_with("x-edgeswarm.")) {
      return child.make_error("write this as a mapping, as in `x-edgeswarm: {mirror: 5m}`");
    } else if (!is_foreign_extension(child.key)) {
      keys.push_back(child.key);
      ES_CHECK(check_extensions_below(child, keys));
      keys.pop_back();
    }
  }
  return {};
}

}  // namespace

bool is_foreign_extension(std::string_view key) {
  return key.starts_with("x-") && cut_at(key, '.').first != kExtensionKey;
}

Status check_extensions(const Value& document) {
  std::vector<std::string_view> keys;
  return check_extensions_below(document, keys);
}

Result<Labels> mirror_labels_of(const Value& definition, const Value& labels) {
  Labels found;
  for (const auto& [key, label] :
       {std::pair("mirror", kMirrorLabel), {"failover", kFailoverLabel}}) {
    const Value& value = definition[kExtensionKey][key];
    if (!value) continue;
    if (const Value* const other = labels.find(label);
        other != nullptr && other->text != value.text)
      return value.make_error("the label " + other->key + " has another value; remove one of them");
    found[label] = value.text;
  }
  return found;
}

bool asks_for_swarm(const Value& document) {
  return document[kExtensionKey]["defaults"].text == "swarm";
}

}  // namespace es::client::compose
