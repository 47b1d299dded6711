#include "services/client/engine/retired_tokens.h"

#include <string>

#include "platform/linux/crypto/sha256.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/engine/contexts.h"

namespace es::client {

namespace {

std::string retired_tokens_path() { return user_config_directory() + "/retired-tokens"; }

std::string retired_lines() {
  return os::read_small_file(retired_tokens_path(), 4 << 20).value_or("");
}

std::string retired_line(std::string_view secret) {
  return crypto::to_hex(crypto::sha256("edgeswarm: a retired token\n" + std::string(secret))) +
         "\n";
}

}  // namespace

void note_retired_token(std::string_view secret) {
  if (secret.empty() || !os::exists(user_config_directory()) || is_retired_token(secret)) return;
  static_cast<void>(
      os::write_file_atomically(retired_tokens_path(), retired_lines() + retired_line(secret), 0600)
          .ok());
}

bool is_retired_token(std::string_view secret) {
  return retired_lines().contains(retired_line(secret));
}

}  // namespace es::client
