#include "doctest/doctest.h"
#include "services/shared/images/image_digests.h"

namespace es::images {

TEST_CASE("the order in which images go") {
  const auto id = [](char digit) { return "sha256:" + std::string(64, digit); };
  std::vector<ports::Image> images;
  for (const auto& [digit, name, is_copy] : {std::tuple('0', "unused:1", false),
                                             {'1', "app:1", false},
                                             {'2', "app:2", false},
                                             {'3', "app:3", false},
                                             {'4', "app:4", false},
                                             {'5', "db:1", true},
                                             {'6', "db:2", true},
                                             {'7', "db:3", true},
                                             {'8', "app:0", false}}) {
    images.emplace_back().id = id(digit);
    images.back().tags = {name};
    images.back().is_copy = is_copy;
  }
  const ImageRetention retention{{},
                                 {id('1'), id('2'), id('3'), id('4'), id('8')},
                                 {},
                                 {image_key(id('4')), image_key("db:2")},
                                 {image_key(id('3')), image_key(id('2'))}};
  const auto removed = [&](Reclaim limit) {
    std::string names;
    while (const ports::Image* next = next_to_remove(
               images, retention, limit, [&](const auto& one) { return one.id == id('8'); })) {
      names += next->tags[0] + " ";
      images.erase(images.begin() + (next - images.data()));
    }
    return names;
  };
  CHECK(removed(Reclaim::kSuperseded) == "app:1 db:1 ");
  CHECK(removed(Reclaim::kUnneeded) == "db:3 app:3 app:2 ");
  CHECK(removed(Reclaim::kCopies) == "db:2 ");
}

}  // namespace es::images
