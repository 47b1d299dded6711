// What an agent reports about its images, and when it copies one.

#include "core/agent/node_images.h"

#include <doctest.h>

namespace es::agent {
namespace {

TEST_CASE("a kept image is copied, and reported as failed until it has arrived") {
  const Platform platform{"arm64", "linux", ""};
  const StoredImage copy{"app:1", "sha256:" + std::string(64, 'a'), platform, ImageState::kCopied};
  const StoredImage other{"b:1", "sha256:" + std::string(64, 'b'), platform, ImageState::kCopied};
  NodeImages images;
  std::vector<Effect> effects;
  images.set_stored({other});
  CHECK_FALSE(images.has_unreported());

  images.set_retention({{{copy.digest, platform, "app:1@" + copy.digest}}, {}}, effects);
  CHECK(images.take_inventory(1).value().images.empty());
  const Instant start{0};
  images.advance(start, {}, effects);
  REQUIRE(effects.size() == 2);
  CHECK(std::holds_alternative<RetainImages>(effects[0]));
  CHECK(std::holds_alternative<CopyImage>(effects[1]));

  images.copied(start, unavailable("no source"), effects);
  CHECK((images.take_inventory(2).value().images.at(0).state == ImageState::kFailed));
  effects.clear();
  const Instant retry_at = images.advance(start, {}, effects);
  CHECK(effects.empty());
  images.advance(retry_at, {}, effects);
  CHECK(effects.size() == 1);

  images.set_stored({other, copy});
  images.copied(retry_at, {}, effects);
  CHECK((images.take_inventory(3).value().images == std::vector{copy}));
  images.acknowledged(2);
  CHECK(images.awaits_leader());
  images.acknowledged(3);
  CHECK_FALSE(images.awaits_leader());
  CHECK((images.advance(retry_at, {}, effects) == kNever));
}

}  // namespace
}  // namespace es::agent
