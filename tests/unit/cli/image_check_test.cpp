#include "services/client/backup/image_check.h"

#include "doctest/doctest.h"

#include "platform/linux/layers/layer_store.h"
#include "tests/unit/linux_layers/tar_builder.h"

namespace es::client::backup {

TEST_CASE("a backup accepts only the images that it has asked for, with their layers") {
  const std::string config = R"({"rootfs":{"diff_ids":[")" + layers::digest_of("layer") + "\"]}}";
  const auto accepts = [&](const std::string& asked, const std::string& layer) {
    StreamCheck check(image_check({layers::digest_of(asked)}),
                      os::socket_pair(os::Blocking::kYes).value());
    check.add(layers::TarBuilder().file("config", config).file("layer", layer).finish());
    return check.finish().ok();
  };
  CHECK(accepts(config, "layer"));
  CHECK_FALSE(accepts(config, "another layer"));
  CHECK_FALSE(accepts("another image", "layer"));
}

}  // namespace es::client::backup
