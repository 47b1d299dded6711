#include "core/membership/founding.h"

#include <optional>

#include "doctest/doctest.h"

namespace es::membership::founding_test {
namespace {

TEST_CASE("the first board creates its cluster only with a majority of new boards") {
  const struct {
    const char* name;
    RollCall heard;
    size_t board_count;
    std::optional<Founding> expected;  // empty: it waits
  } cases[] = {
      {"the only board", {false, false, 0}, 1, Founding::kCreate},
      {"silence", {false, false, 0}, 3, std::nullopt},
      {"one of two", {false, false, 0}, 2, std::nullopt},
      {"two of three", {false, false, 1}, 3, Founding::kCreate},
      {"two of four", {false, false, 1}, 4, std::nullopt},
      {"three of four", {false, false, 2}, 4, Founding::kCreate},
      {"a manager answers", {true, false, 0}, 3, Founding::kJoin},
      {"a manager outweighs new boards and copies", {true, true, 2}, 3, Founding::kJoin},
      {"a copy goes first", {false, true, 2}, 3, std::nullopt},
  };
  for (const auto& one : cases) {
    CAPTURE(one.name);
    const Result<Founding> founding = decide_founding(one.heard, one.board_count);
    CHECK((founding.ok() ? std::optional(*founding) : std::nullopt) == one.expected);
    if (!founding.ok()) CHECK(founding.error().code == Errc::kUnavailable);
  }
}

}  // namespace
}  // namespace es::membership::founding_test
