#include "services/shared/json/read.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"

namespace es::json {

bool is_empty(const Json& value) {
  switch (value.type()) {
    case Json::value_t::null:
      return true;
    case Json::value_t::boolean:
      return !value.get<bool>();
    case Json::value_t::number_integer:
    case Json::value_t::number_unsigned:
    case Json::value_t::number_float:
      return value.get<double>() == 0;
    case Json::value_t::string:
      return value.get_ref<const std::string&>().empty();
    case Json::value_t::array:
      return value.empty();
    case Json::value_t::object:
      return std::ranges::all_of(value, [](const Json& inner) { return is_empty(inner); });
    default:
      return false;
  }
}

namespace detail {

Status read_value(const Json& in, bool& value, const Path& at) {
  if (!in.is_boolean()) return at.error(Errc::kInvalid, "expected true or false");
  value = in.get<bool>();
  return {};
}

Status read_value(const Json& in, int64_t& value, const Path& at) {
  if (!in.is_number_integer()) return at.error(Errc::kInvalid, "expected a whole number");
  if (in.is_number_unsigned() &&
      in.get<uint64_t>() > uint64_t{std::numeric_limits<int64_t>::max()}) {
    return at.error(Errc::kInvalid, "the number is out of range");
  }
  value = in.get<int64_t>();
  return {};
}

Status read_value(const Json& in, uint64_t& value, const Path& at) {
  if (!in.is_number_integer()) return at.error(Errc::kInvalid, "expected a whole number");
  // A document that was built in memory may have a signed number that is not negative.
  if (!in.is_number_unsigned() && in.get<int64_t>() < 0)
    return at.error(Errc::kInvalid, "the number must not be negative");
  value = in.get<uint64_t>();
  return {};
}

Status read_value(const Json& in, double& value, const Path& at) {
  if (!in.is_number()) return at.error(Errc::kInvalid, "expected a number");
  value = in.get<double>();
  return {};
}

Status read_value(const Json& in, std::string& value, const Path& at) {
  if (!in.is_string()) return at.error(Errc::kInvalid, "expected a string");
  value = in.get<std::string>();
  return {};
}

Status read_value(const Json& in, WallTime& value, const Path& at) {
  std::string text;
  ES_CHECK(read_value(in, text, at));
  auto time = parse_rfc3339(text);
  if (!time.ok()) return at.error(Errc::kInvalid, time.error().message);
  value = *time;
  return {};
}

Error unknown_name(std::string_view given, const std::vector<std::string_view>& names,
                   const Path& at) {
  std::vector<std::string> shown(names.begin(), names.end());
  std::erase(shown, "");
  return at.error(Errc::kInvalid,
                  "\"" + shortened(given, 64) + "\" must be one of " + joined_with(shown, ", "));
}

}  // namespace detail
}  // namespace es::json
