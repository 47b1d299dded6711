// ssh:// URLs: no part of an accepted one is an option for ssh or needs quotes in a shell, and it
// can be printed and parsed again.

#include "services/client/engine/ssh_url.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto url = es::client::SshUrl::parse("ssh://" + es::fuzz::Input(data, size).rest());
  if (!url.ok()) return 0;
  for (const std::string& part : {url->user, url->host, url->port, url->socket})
    ES_ASSERT(!part.starts_with('-') &&
              part.find_first_of(" \t\n\"'`$\\;&|<>(){}*?~") == part.npos);
  const auto again = es::client::SshUrl::parse(url->to_string());
  ES_ASSERT(again.ok() && again->user == url->user && again->host == url->host &&
            again->port == url->port && again->socket == url->socket);
  return 0;
}
