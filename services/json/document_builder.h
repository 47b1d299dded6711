#pragma once
// DocumentBuilder: creates a document from the events of the JSON parser. The library's own builder
// compares each new member of an ordered object with all earlier ones, so an object with 160,000
// members took 22 s. It also copies whole subtrees when an object grows. This builder keeps values
// on a stack until their container ends, then creates the container in its exact size, and finds
// members with the same name by sorting.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "services/json/json.h"

namespace es::json {

constexpr size_t kMaxValues = 500'000;  // in one text; limits memory to about 50 MiB

class DocumentBuilder {
 public:
  bool has_too_many_values() const { return count_ > kMaxValues; }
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

  size_t count_ = 0;
  std::vector<Json> values_;       // of all open containers, the innermost last
  std::vector<std::string> keys_;  // of all open objects
  std::vector<OpenContainer> open_;
};

}  // namespace es::json
