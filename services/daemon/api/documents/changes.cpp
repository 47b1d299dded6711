#include "services/daemon/api/documents/changes.h"

#include <algorithm>
#include <set>
#include "core/base/text.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::api {

namespace {

std::string changed_value_text(const Json& value) {
  return value.is_null() ? "unset" : value.is_string() ? json::text_of(value) : json::print(value);
}

// Names the variables that differ. Their values may be secret.
std::string changed_variables(const Json& before, const Json& after) {
  std::set<std::string> names;
  for (const auto& [own, other] : {std::pair(&before, &after), {&after, &before}}) {
    for (const Json& one : *own) {
      if (std::ranges::count(*other, one) == 0)
        names.insert(split_key_value(json::text_of(one)).key);
    }
  }
  return joined_with({names.begin(), names.end()}, ", ");
}

// The depth of a document is at most json::kMaxDepth.
void add_changes(const std::string& path, const Json& before, const Json& after,
                 std::vector<std::string>& changes) {
  if (before == after || (before.empty() && after.empty())) return;
  if (path.ends_with(".Env") && (before.is_array() || after.is_array()))
    return changes.push_back(path + ": " + changed_variables(before, after));
  if (before.is_array() || after.is_array()) return changes.push_back(path);
  if (!before.is_object() && !after.is_object())
    return changes.push_back(path + ": " + changed_value_text(before) + " -> " +
                             changed_value_text(after));
  const std::string prefix = path.empty() ? path : path + ".";
  for (const auto& [key, value] : after.items())
    add_changes(prefix + key, json::member(before, key.c_str()), value, changes);
  for (const auto& [key, value] : before.items()) {
    if (!after.contains(key)) add_changes(prefix + key, value, Json(), changes);
  }
}

}  // namespace

std::vector<std::string> changes_between(const Json& before, const Json& after) {
  std::vector<std::string> changes;
  add_changes("", before, after, changes);
  return changes;
}

}  // namespace es::daemon::api
