// Parsing image names. The tests of services/shared/images cover how Docker prints them.

#include <string>

#include "doctest/doctest.h"

#include "core/model/image_reference.h"

namespace es {

TEST_CASE("the name of an image has up to four parts") {
  const std::string digest = "sha256:" + std::string(64, 'a');
  struct Case {
    std::string text;
    ImageReference parts;
  };
  for (const Case& c : {
           Case{"busybox", {"", "busybox", "", ""}},
           Case{"me/app:1.36", {"", "me/app", "1.36", ""}},
           Case{"registry.lan:5000/a/b:2", {"registry.lan:5000", "a/b", "2", ""}},
           Case{"localhost/app@" + digest, {"localhost", "app", "", digest}},
           Case{"UPPER/app", {"UPPER", "app", "", ""}},
           // An id can be used as a name
           Case{std::string(64, 'a'), {"", std::string_view(digest).substr(7), "", ""}},
       }) {
    CAPTURE(c.text);
    const auto parts = ImageReference::parse(c.text);
    REQUIRE(parts);
    CHECK(parts->domain == c.parts.domain);
    CHECK(parts->path == c.parts.path);
    CHECK(parts->tag == c.parts.tag);
    CHECK(parts->digest == c.parts.digest);
  }
  for (const std::string text : {"", ":latest", "@sha256:zz", "a@sha256:zz", "UPPER", "UPPER/../x",
                                 "a b", "a:", "/a", "a/", "a:5000/"}) {
    CAPTURE(text);
    CHECK_FALSE(ImageReference::parse(text));
  }
}

}  // namespace es
