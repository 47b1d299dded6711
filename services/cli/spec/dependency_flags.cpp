#include "services/cli/spec/dependency_flags.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/dependency.h"
#include "services/cli/client/document.h"

namespace es::cli {

namespace {

// The entries are sorted, so that their order in a command or a file replaces no task.
void replace_dependency(Json& spec, std::string_view service, std::string_view entry) {
  Json& labels = container(spec)["Labels"];
  const std::string before = text_of(json::member(labels, kDependsOnLabel));
  std::vector<std::string> entries;
  for (const std::string_view one : split_nonempty(before, ',')) {
    if (cut_at(trimmed(one), ':').first != service) entries.emplace_back(trimmed(one));
  }
  if (!entry.empty()) entries.emplace_back(entry);
  std::ranges::sort(entries);
  if (!entries.empty())
    labels[kDependsOnLabel] = joined_with(entries, ",");
  else if (labels.is_object())
    labels.erase(kDependsOnLabel);
}

}  // namespace

Status add_dependency(Json& spec, const std::string& text) {
  ES_CHECK(parse_dependencies(text));
  for (const std::string_view entry : split_nonempty(text, ','))
    replace_dependency(spec, cut_at(trimmed(entry), ':').first, trimmed(entry));
  return {};
}

Status remove_dependency(Json& spec, const std::string& service) {
  replace_dependency(spec, cut_at(service, ':').first, "");
  return {};
}

}  // namespace es::cli
