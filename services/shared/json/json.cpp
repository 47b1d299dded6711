#include "services/shared/json/json.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "services/shared/json/response.h"

namespace es::json {
namespace {

constexpr size_t kMaxValues = 500'000;  // in one text; limits memory to about 50 MiB

// DocumentBuilder: creates a document from the events of the JSON parser. The library's own builder
// compares each new member of an ordered object with all earlier ones, so an object with 160,000
// members took 22 s. It also copies whole subtrees when an object grows. This builder keeps values
// on a stack until their container ends, then creates the container in its exact size, and finds
// members with the same name by sorting.
class DocumentBuilder {
 public:
  explicit DocumentBuilder(size_t max_values) : max_values_(max_values) {}

  bool has_too_many_values() const { return count_ > max_values_; }
  // Pre: the parser has succeeded.
  Json take() &&;

  // Called by the parser (nlohmann::json_sax). Returning false stops it.
  bool null() { return push(Json()); }
  bool boolean(bool value) { return push(value); }
  bool number_integer(int64_t value) { return push(value); }
  bool number_unsigned(uint64_t value) { return push(value); }
  bool number_float(double value, const std::string&) { return push(value); }
  bool string(std::string& value) { return push(std::move(value)); }
  bool binary(Json::binary_t&) { return false; }  // not possible in JSON text
  bool start_object(size_t) { return open(); }
  bool key(std::string& name);
  bool end_object();
  bool start_array(size_t) { return open(); }
  bool end_array();
  bool parse_error(size_t, const std::string&, const nlohmann::detail::exception&) { return false; }

 private:
  struct OpenContainer {
    size_t first_value;
    size_t first_key;
  };

  bool push(Json value);
  bool open();
  OpenContainer close();

  const size_t max_values_;
  size_t count_ = 0;
  std::vector<Json> values_;       // of all open containers, the innermost last
  std::vector<std::string> keys_;  // of all open objects
  std::vector<OpenContainer> open_;
};

constexpr size_t kNoIndex = static_cast<size_t>(-1);

// Returns for each name the index of its value. If a name occurs several times, its first entry
// gets the last value, and the others get kNoIndex.
std::vector<size_t> value_indexes(const std::string* names, size_t count) {
  std::vector<size_t> by_name(count);
  std::iota(by_name.begin(), by_name.end(), size_t{0});
  std::sort(by_name.begin(), by_name.end(), [&](size_t a, size_t b) {
    const int order = names[a].compare(names[b]);
    return order != 0 ? order < 0 : a < b;
  });
  std::vector<size_t> value_of(count, kNoIndex);
  for (size_t i = 0; i < count;) {
    const size_t first = by_name[i];
    size_t last = first;
    for (; i < count && names[by_name[i]] == names[first]; ++i) last = by_name[i];
    value_of[first] = last;
  }
  return value_of;
}

bool DocumentBuilder::push(Json value) {
  if (++count_ > max_values_) return false;
  values_.push_back(std::move(value));
  return true;
}

bool DocumentBuilder::open() {
  open_.push_back({values_.size(), keys_.size()});
  return true;
}

DocumentBuilder::OpenContainer DocumentBuilder::close() {
  const OpenContainer closed = open_.back();
  open_.pop_back();
  return closed;
}

bool DocumentBuilder::key(std::string& name) {
  keys_.push_back(std::move(name));
  return true;
}

bool DocumentBuilder::end_array() {
  const OpenContainer closed = close();
  const auto first = values_.begin() + static_cast<std::ptrdiff_t>(closed.first_value);
  Json::array_t elements(std::make_move_iterator(first), std::make_move_iterator(values_.end()));
  values_.erase(first, values_.end());
  return push(std::move(elements));
}

bool DocumentBuilder::end_object() {
  const OpenContainer closed = close();
  const size_t count = values_.size() - closed.first_value;
  std::string* const names = keys_.data() + closed.first_key;
  Json* const values = values_.data() + closed.first_value;
  const std::vector<size_t> value_of = value_indexes(names, count);
  Json::object_t members;
  members.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    if (value_of[i] == kNoIndex) continue;
    // This appends to the underlying vector. The object's own emplace() would search for the name.
    members.emplace_back(std::move(names[i]), std::move(values[value_of[i]]));
  }
  values_.resize(closed.first_value);
  keys_.resize(closed.first_key);
  return push(std::move(members));
}

Json DocumentBuilder::take() && {
  ES_ASSERT(values_.size() == 1 && open_.empty());
  return std::move(values_.front());
}

// Checked before parsing, so that a hostile text costs no memory. Ignores brackets inside strings.
bool nested_too_deeply(std::string_view text) {
  int depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\')
        ++i;
      else if (c == '"')
        in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '[' || c == '{') {
      if (++depth > kMaxDepth) return true;
    } else if (c == ']' || c == '}') {
      --depth;
    }
  }
  return false;
}

Result<Json> parse_within(std::string_view text, size_t max_bytes, const char* max_text,
                          size_t max_values = kMaxValues) {
  if (text.size() > max_bytes)
    return over_limit(std::string("the JSON text is longer than ") + max_text);
  if (nested_too_deeply(text)) return invalid("the JSON text is nested deeper than 64 levels");
  // The parser treats a NUL byte as the end, and would ignore the text after it.
  if (text.find('\0') != std::string_view::npos)
    return invalid("the JSON text contains a NUL byte");
  DocumentBuilder builder(max_values);
  if (Json::sax_parse(text.begin(), text.end(), &builder)) return std::move(builder).take();
  if (builder.has_too_many_values())
    return over_limit("the JSON text has more than " + std::to_string(max_values / 1'000) +
                      ",000 values");
  return invalid(text.empty() ? "the JSON text is empty" : "the text is not valid JSON");
}

}  // namespace

Result<Json> parse(std::string_view text) { return parse_within(text, kMaxTextBytes, "4 MiB"); }
Result<Json> parse_image_document(std::string_view text) {
  constexpr size_t kMaxImageValues = 30'000;
  return parse_within(text, kMaxTextBytes, "4 MiB", kMaxImageValues);
}
Result<Json> parse_response(std::string_view text) {
  return parse_within(text, kMaxResponseBytes, "8 MiB");
}

std::string print(const Json& value) {
  return value.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace es::json
