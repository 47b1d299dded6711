#pragma once
// SshUrl: a board that is reached with ssh, in Docker's notation:
// ssh://[USER@]HOST[:PORT][/SOCKET].

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::client {

constexpr std::string_view kSshScheme = "ssh://";

// No part begins with '-', or has a character that means something to a shell. So neither ssh nor a
// ProxyCommand with %h or %r can take one for an option or a command.
struct SshUrl {
  std::string user;    // empty: that of ssh's configuration
  std::string host;    // a name, an alias of ssh's configuration, or an address without brackets
  std::string port;    // 1 to 65535; empty: that of ssh's configuration
  std::string socket;  // absolute path on the board; empty: the default

  // Errors: kInvalid, with a description of a correct URL.
  static Result<SshUrl> parse(std::string_view text);
  std::string to_string() const;  // the inverse of parse()
};

// Quotes `word` for the board's login shell, which may be a POSIX shell or fish.
std::string shell_quoted(std::string_view word);

}  // namespace es::client
