#include "core/model/channel_settings.h"

#include "core/base/text.h"
#include "doctest.h"

namespace es {

TEST_CASE("a new URL replaces one old URL when it has served a file") {
  struct Case {
    std::vector<std::string> card, next, served;
    const char* asked;
  };
  for (const Case& one : std::vector<Case>{{{"a"}, {"b"}, {}, "a b"},
                                           {{"a"}, {"b"}, {"a", "x"}, "a b"},
                                           {{"a"}, {"b"}, {"b"}, "b"},
                                           {{}, {"b"}, {"b"}, "b"},
                                           {{"a"}, {"b", "a"}, {"b"}, "b a"},
                                           {{"a", "b"}, {"b"}, {"a"}, "a b"},
                                           {{"a", "b"}, {"b"}, {"b"}, "b"},
                                           {{"a", "b"}, {"b", "c"}, {"b"}, "a b c"},
                                           {{"a", "b"}, {"c", "d"}, {"d"}, "d b c"},
                                           {{"a", "b"}, {"c", "d"}, {"d", "c"}, "c d"}}) {
    ChannelSettings settings{{}, one.next};
    for (const std::string& url : one.served) settings.confirm(url, one.card);
    CHECK(joined_with(settings.urls_to_ask(one.card), " ") == one.asked);
    CHECK(check_channel_settings(settings).ok());
  }
}

}  // namespace es
