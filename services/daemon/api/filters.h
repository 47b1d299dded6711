#pragma once
// Filters: the parameter ?filters= of Docker's lists. An object must match one of the values of
// each key. A check takes logarithmic time, because lists check every row.

#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/meta.h"

namespace es::daemon::api {

// Per key. Limits the work for each row in the checks that take linear time. The error message
// repeats the number.
constexpr size_t kMaxFilterValues = 4'096;

class Filters {
 public:
  // Parses {"name":{"web":true}} or the older {"name":["web"]}. An empty text means no filter.
  // Ignores values that are marked false. Errors: kInvalid, also for a key that is not in `known`,
  // and for too many values.
  static Result<Filters> parse(std::string_view text,
                               std::initializer_list<std::string_view> known);

  bool has(std::string_view key) const { return values_.find(key) != values_.end(); }
  // Sorted, without duplicates. Empty if the key is not set.
  const std::vector<std::string>& values(std::string_view key) const;

  // These return true if the key is not set, or if `text` equals, begins with, or contains a match
  // of one of its values (see search_pattern()).
  bool matches_exactly(std::string_view key, std::string_view text) const;
  bool matches_prefix(std::string_view key, std::string_view text) const;
  bool matches_pattern(std::string_view key, std::string_view text) const;  // takes linear time
  // Errors: kInvalid for a value that matches_pattern() does not understand.
  Status check_patterns(std::string_view key) const;
  // True if the labels match all values, which are "name" or "name=value".
  bool matches_labels(std::string_view key, const Labels& labels) const;
  // True if "label!" is set, and the labels match it.
  bool excludes(const Labels& labels) const {
    return has("label!") && matches_labels("label!", labels);
  }
  // Returns nothing if the key is not set. Errors: kInvalid.
  Result<std::optional<bool>> flag(std::string_view key) const;

  // Replaces the values of a key, for example names by ids.
  void set(std::string_view key, std::vector<std::string> values);

 private:
  struct Values {
    std::vector<std::string> all;       // sorted, without duplicates
    std::vector<std::string> prefixes;  // `all` without values that begin with another one
  };
  std::map<std::string, Values, std::less<>> values_;
};

}  // namespace es::daemon::api
