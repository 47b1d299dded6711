#pragma once
// The headers that most units include. A change to one of them compiles everything again.

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/driver/driver.h"
#include "core/membership/lifecycle.h"
#include "core/model/job_schedule.h"
#include "core/placement/filter.h"
#include "core/wire/codec.h"
#include "platform/linux/mirrors/local_mirrors.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/container_runtime.h"
#include "platform/linux/store/sqlite_store.h"
#include "services/daemon/api/backends.h"
#include "services/client/cli/command.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/config/config_file.h"
#include "services/client/console/document.h"
#include "services/daemon/distribution/image_distribution.h"
#include "services/shared/json/read.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/overview.h"

// Nothing calls these functions. They make the compiler instantiate here what it would otherwise
// instantiate in many units.
namespace es::precompiled {

template <class T>
void use_value(T& value) {
  T copy = value, moved = std::move(copy);
  copy = moved;
  value = std::move(moved);
}

template <class... T>
void use_containers(T&... values) {
  (
      [](T& value) {
        std::vector<T> list{value};
        list.push_back(value);
        list.push_back(std::move(value));
        for (T& one : list) use_value(one);
        for (const T& one : std::as_const(list)) value = one;
        use_value(list);
        std::optional<T> optional = value;
        optional = value;
        use_value(optional);
        Result<T> result = value;
        use_value(result);
      }(values),
      ...);
}

inline void use_common_types(std::string& text, std::string_view& view, json::Json& json,
                             uint64_t& number, NodeId& node_id, TaskId& task_id, Task& task,
                             Service& service, Node& node, node::Event& event, node::Effect& effect,
                             orchestrator::Command& command) {
  use_containers(text, view, json, number, node_id, task_id, task, service, node, effect);
  use_value(event);
  use_value(command);
  json = {{"", text}, {view, number}, {true, 1}};
  json[text].push_back(json::Json::object());
  for (const auto& [key, value] : json.items())
    if (value == json[""]) text = value.get<std::string>() + key + value.dump();
  std::set<std::string> set{text};
  set.insert(text + "" + text);
  std::map<std::string, std::string> map{{text, text}};
  map[text] = map.find(text)->second;
}

}  // namespace es::precompiled
