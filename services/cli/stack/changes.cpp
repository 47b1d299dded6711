#include "services/cli/stack/changes.h"

#include "services/cli/client/document.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

std::string changed_value_text(const Json& value) {
  return value.is_null() ? "none" : value.is_string() ? text_of(value) : json::print(value);
}

// The depth of a document is at most json::kMaxDepth.
void add_changes(const std::string& path, const Json& before, const Json& after,
                 std::vector<std::string>& changes) {
  if (before == after || (before.empty() && after.empty())) return;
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

}  // namespace es::cli
