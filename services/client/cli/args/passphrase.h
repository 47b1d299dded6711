#pragma once
// Gets the secret of a backup from a key file, the terminal or standard input. It is never an
// argument, because all users of a machine can read those.

#include <string>
#include <vector>

#include "platform/linux/crypto/secret.h"
#include "services/client/cli/args/syntax.h"

namespace es::client::cli {

// Declares --key-file. `path` must outlive the parsing.
void declare_key_file(Syntax& syntax, std::string& path);

// Returns the words in `key_file` as their owner would type them, or if that is empty, a line of
// standard input. It checks the length, and asks twice on a terminal. Errors: kInvalid, kNotFound, kIo,
// kLimit.
Result<crypto::Secret> read_new_passphrase(const Console& console, const std::string& key_file);

// Returns the one or two passphrases that may open a backup: the words, and the raw bytes without a
// final line feed, with which earlier versions have sealed. Errors: the same.
Result<std::vector<crypto::Secret>> read_passphrases(const Console& console,
                                                     const std::string& key_file);

// Returns the result of `open` for the first passphrase that is not wrong, or for the last one.
template <class Open>
auto open_with_any(const std::vector<crypto::Secret>& passphrases, const Open& open) {
  for (size_t i = 0; i + 1 < passphrases.size(); ++i) {
    auto opened = open(passphrases[i].view());
    if (opened.ok() || opened.error().code != Errc::kUnauthorized) return opened;
  }
  return open(passphrases.back().view());
}

}  // namespace es::client::cli
