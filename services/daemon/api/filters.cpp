#include "services/daemon/api/filters.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/daemon/api/pattern.h"
#include "services/shared/json/json.h"

namespace es::daemon::api {

using json::Json;

namespace {

Result<std::vector<std::string>> read_values(const std::string& key, const Json& in) {
  std::vector<std::string> values;
  if (in.is_object()) {
    for (const auto& item : in.items()) {
      if (!item.value().is_boolean())
        return invalid("filters: each value of \"" + key + "\" must be true or false");
      if (item.value().get<bool>()) values.push_back(item.key());
    }
    return values;
  }
  if (!in.is_array()) return invalid("filters: expected an object or a list for \"" + key + "\"");
  for (const Json& element : in) {
    if (!element.is_string())
      return invalid("filters: the values of \"" + key + "\" must be strings");
    values.push_back(element.get<std::string>());
  }
  return values;
}

}  // namespace

Result<Filters> Filters::parse(std::string_view text,
                               std::initializer_list<std::string_view> known) {
  Filters filters;
  if (text.empty()) return filters;
  ES_TRY(const Json document, json::parse(text));
  if (document.is_null()) return filters;
  if (!document.is_object()) return invalid("filters: expected an object");
  for (const auto& item : document.items()) {
    const std::string key = shortened(item.key(), 64);
    if (std::ranges::find(known, key) == known.end())
      return invalid("invalid filter '" + key + "'");
    ES_TRY(auto values, read_values(key, item.value()));
    if (values.size() > kMaxFilterValues)
      return invalid("filters: \"" + key + "\" has more than 4096 values");
    if (!values.empty()) filters.set(key, std::move(values));
  }
  return filters;
}

const std::vector<std::string>& Filters::values(std::string_view key) const {
  static const std::vector<std::string> kNone;
  const auto it = values_.find(key);
  return it == values_.end() ? kNone : it->second.all;
}

void Filters::set(std::string_view key, std::vector<std::string> values) {
  std::ranges::sort(values);
  values.erase(std::unique(values.begin(), values.end()), values.end());
  Values& known = values_[std::string(key)];
  known.prefixes.clear();
  // In sorted order, all values that begin with a text follow directly after it.
  for (const std::string& one : values) {
    if (known.prefixes.empty() || !one.starts_with(known.prefixes.back())) {
      known.prefixes.push_back(one);
    }
  }
  known.all = std::move(values);
}

bool Filters::matches_exactly(std::string_view key, std::string_view text) const {
  return !has(key) || std::ranges::binary_search(values(key), text, std::less<>());
}

bool Filters::matches_prefix(std::string_view key, std::string_view text) const {
  const auto known = values_.find(key);
  if (known == values_.end()) return true;
  // In sorted order, all texts between a prefix of `text` and `text` begin with this prefix. Since
  // `prefixes` has none of these, the prefix is directly before `text`.
  const std::vector<std::string>& prefixes = known->second.prefixes;
  const auto behind = std::ranges::upper_bound(prefixes, text, std::less<>());
  return behind != prefixes.begin() && text.starts_with(*std::prev(behind));
}

bool Filters::matches_labels(std::string_view key, const Labels& labels) const {
  return std::ranges::all_of(values(key), [&](const std::string& wanted) {
    const KeyValue label = split_key_value(wanted);
    const auto it = labels.find(label.key);
    return it != labels.end() && (!label.has_value || it->second == label.value);
  });
}

bool Filters::matches_pattern(std::string_view key, std::string_view text) const {
  return !has(key) || std::ranges::any_of(values(key), [&](const std::string& pattern) {
    return search_pattern(pattern, text).value_or(false);
  });
}

Status Filters::check_patterns(std::string_view key) const {
  for (const std::string& pattern : values(key)) ES_CHECK(search_pattern(pattern, ""));
  return {};
}

Result<std::optional<bool>> Filters::flag(std::string_view key) const {
  std::optional<bool> wanted;
  for (const std::string& value : values(key)) {
    if (value != "true" && value != "false" && value != "1" && value != "0")
      return invalid("invalid filter '" + std::string(key) + "=" + shortened(value) +
                     "': must be true or false");
    wanted = value == "true" || value == "1";
  }
  return wanted;
}

}  // namespace es::daemon::api
