// The fields of an image's configuration that need parsing.

#include "services/shared/images/image_config.h"

#include "doctest/doctest.h"

namespace es::images {

TEST_CASE("an image has a health check unless its test is empty or says NONE") {
  struct Case {
    const char* health_check;
    bool has;
  };
  for (const Case& one :
       {Case{R"({"Test":["CMD-SHELL","curl localhost"],"Interval":30000000000})", true},
        Case{R"({"Test":["NONE"]})", false}, Case{R"({"Test":[]})", false}, Case{"null", false},
        Case{R"({"Test":"odd"})", false}}) {
    CAPTURE(one.health_check);
    const auto image = read_image_config(
        std::string(
            R"({"architecture":"arm64","os":"linux","rootfs":{"diff_ids":[]},"config":{"Healthcheck":)") +
        one.health_check + "}}");
    REQUIRE(image.ok());
    CHECK(image->config.health_check.has_command() == one.has);
  }
}

}  // namespace es::images
