// Reading single values of a document.

#include "services/shared/json/lenient.h"

#include "doctest/doctest.h"
#include "services/shared/json/json.h"

namespace es::json::lenient_test {
namespace {

TEST_CASE("a missing value is empty; a wrong type is an error for members, and empty at pointers") {
  const Json document = *parse(R"({"Text":"a","List":["b",1],"Map":{"c":"d"},"Null":null})");
  CHECK(*text_member(document, "Text") == "a");
  CHECK(texts_member(document, "Null")->empty());
  CHECK(text_map_member(document, "Missing")->empty());
  CHECK(names_member(member(document, "Text"), "Inner")->empty());
  CHECK(words_member(document, "Text")->size() == 1);
  CHECK(text_map_member(document, "Map")->at("c") == "d");
  CHECK(texts_member(document, "List").error().message == "\"List\" is not a list of strings");
  CHECK(objects_member(document, "Map").error().message == "\"Map\" is not a list of objects");
  CHECK(text_at(document, "/List/0") == "b");
  CHECK(text_at(document, "/List/1").empty());
  CHECK(number_at(document, "/List/1") == 1);
  CHECK(value_at(document, "/Text/Inner").is_null());
}

}  // namespace
}  // namespace es::json::lenient_test
