// The files /etc/passwd and /etc/group of an image. Whatever they say, a number stays that number.

#include "platform/linux/runtime/user_database.h"

#include <algorithm>

#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::fuzz::Input input(data, size);
  const auto number = static_cast<uint32_t>(input.below(2'000));
  const std::string name = input.text(24);
  const std::string passwd = input.text(255);
  const std::string group = input.rest();
  const auto named = es::runtime::resolve_user(name, {name}, passwd, group);
  ES_ASSERT(!named.ok() || std::ranges::count(named->additional_gids, named->gid) == 1);
  const std::string text = std::to_string(number);
  const auto user = es::runtime::resolve_user(text + ":" + text, {}, passwd, group);
  ES_ASSERT(user.ok() && user->uid == number && user->gid == number);
  return 0;
}
