#pragma once
// Gets the secret of a backup from a key file, the terminal or standard input. It is never an
// argument, because all users of a machine can read those.

#include <string>

#include "platform/linux/crypto/secret.h"
#include "services/client/cli/args/syntax.h"

namespace es::client::cli {

// Declares --key-file. `path` must outlive the parsing.
void declare_key_file(Syntax& syntax, std::string& path);

// Returns the content of `key_file` without a final line feed, or if that is empty, a line of
// standard input. `is_new`: checks the length, and asks twice on a terminal. Errors: kInvalid,
// kNotFound, kIo, kLimit.
Result<crypto::Secret> read_passphrase(const Console& console, const std::string& key_file,
                                       bool is_new);

}  // namespace es::client::cli
