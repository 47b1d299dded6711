#pragma once
// The file with the private key that signs bundles. Whoever has it can run anything on every board.

#include <string>

#include "platform/linux/crypto/private_key.h"

namespace es::client {

// The last line of such a file. Parsers of PEM skip it, and a deploy refuses a file that has it.
constexpr const char* kSigningKeyMark =
    "This key signs the bundles of edgeswarm. Keep it secret.\n";

// The key is outside the project, so that neither git nor a build nor a deploy takes it along.
std::string default_key_file();
// Errors: kInvalid, kNotFound, kIo.
Result<crypto::PrivateKey> read_signing_key(const std::string& path);
// Also creates the directory. Errors: kIo.
Status write_signing_key(const std::string& path, const crypto::PrivateKey& key);

}  // namespace es::client
