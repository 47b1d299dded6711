#include "services/client/spec/flag.h"

#include <algorithm>

#include "services/client/console/document.h"

namespace es::client {

std::vector<SpecFlag> all_flags() {
  std::vector<SpecFlag> flags;
  for (const auto& table : {container_flags(), health_flags(), scheduling_flags(),
                            update_config_flags(), task_setting_flags(), service_label_flags()})
    flags.insert(flags.end(), table.begin(), table.end());
  return flags;
}

std::vector<SpecListFlag> all_list_flags() {
  std::vector<SpecListFlag> flags = list_flags();
  for (const SpecListFlag& flag : task_setting_list_flags()) flags.push_back(flag);
  return flags;
}

ApplyToSpec create_flag(std::string_view name) {
  if (name == "mode") return set_mode;
  static const std::vector<SpecFlag> flags = all_flags();
  for (const SpecFlag& flag : flags) {
    if (flag.names.substr(flag.names.find(',') + 1) == name) return flag.apply;
  }
  static const std::vector<SpecListFlag> lists = all_list_flags();
  const auto flag = std::ranges::find(lists, name, &SpecListFlag::name);
  ES_ASSERT(flag != lists.end());
  return flag->add;
}

SpecPart spec_part(const std::string& pointer) {
  return [path = Json::json_pointer(pointer)](Json& spec) -> Json& { return spec[path]; };
}

ApplyToSpec set_member(SpecPart part, const char* name) {
  return set_member(std::move(part), name,
                    [](const std::string& text) { return Result<std::string>(text); });
}

}  // namespace es::client
