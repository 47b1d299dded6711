#include "services/shared/json/lenient.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "services/shared/json/json.h"
#include "services/shared/json/time_text.h"

namespace es::json {

namespace {

const Json& null_value() {
  static const Json null;
  return null;
}

Error wrong_type(const char* name, const char* expected) {
  return invalid(std::string("\"") + name + "\" is not " + expected);
}

// True for null, and for an array or object of this `type` whose elements all have `element_type`.
bool is_collection(const Json& value, Json::value_t type, Json::value_t element_type) {
  const auto fits = [&](const Json& element) { return element.type() == element_type; };
  return value.is_null() || (value.type() == type && std::ranges::all_of(value, fits));
}

}  // namespace

const Json& member(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found == object.end() ? null_value() : *found;
}

const Json* find_member(const Json& object, std::string_view name) {
  const Json* similar = nullptr;
  if (!object.is_object()) return similar;
  for (const auto& item : object.items()) {
    if (item.key() == name) return &item.value();
    if (similar == nullptr && equal_ignoring_case(item.key(), name)) similar = &item.value();
  }
  return similar;
}

Result<std::string> text_member(const Json& object, const char* name) {
  const Json& value = member(object, name);
  if (!value.is_null() && !value.is_string()) return wrong_type(name, "a string");
  return text_of(value);
}

Result<std::vector<std::string>> texts_member(const Json& object, const char* name) {
  const Json& value = member(object, name);
  if (!is_collection(value, Json::value_t::array, Json::value_t::string))
    return wrong_type(name, "a list of strings");
  std::vector<std::string> texts;
  for (const Json& element : value) texts.push_back(text_of(element));
  return texts;
}

Result<std::vector<std::string>> words_member(const Json& object, const char* name) {
  const Json& value = member(object, name);
  if (value.is_string()) return std::vector{text_of(value)};
  return texts_member(object, name);
}

Result<std::map<std::string, std::string>> text_map_member(const Json& object, const char* name) {
  const Json& value = member(object, name);
  if (!is_collection(value, Json::value_t::object, Json::value_t::string))
    return wrong_type(name, "an object of strings");
  std::map<std::string, std::string> texts;
  for (const auto& [key, element] : value.items()) texts[key] = text_of(element);
  return texts;
}

Result<std::vector<std::string>> names_member(const Json& object, const char* name) {
  const Json& value = member(object, name);
  if (!value.is_null() && !value.is_object()) return wrong_type(name, "an object");
  std::vector<std::string> names;
  for (const auto& [key, element] : value.items()) names.push_back(key);
  return names;
}

Result<std::vector<const Json*>> objects_member(const Json& object, const char* name) {
  const Json& value = member(object, name);
  if (!is_collection(value, Json::value_t::array, Json::value_t::object))
    return wrong_type(name, "a list of objects");
  std::vector<const Json*> objects;
  for (const Json& element : value) objects.push_back(&element);
  return objects;
}

const Json& value_at(const Json& document, const char* pointer) {
  const Json::json_pointer path(pointer);
  return document.contains(path) ? document.at(path) : null_value();
}

std::string text_of(const Json& value) {
  return value.is_string() ? value.get<std::string>() : std::string();
}

std::string text_at(const Json& document, const char* pointer) {
  return text_of(value_at(document, pointer));
}

int64_t number_at(const Json& document, const char* pointer) {
  const Json& value = value_at(document, pointer);
  return value.is_number() ? value.get<int64_t>() : 0;
}

bool flag_at(const Json& document, const char* pointer) {
  const Json& value = value_at(document, pointer);
  return value.is_boolean() && value.get<bool>();
}

WallTime time_at(const Json& document, const char* pointer) {
  auto time = parse_rfc3339(text_at(document, pointer));
  return std::move(time).value_or(WallTime{});
}

}  // namespace es::json
