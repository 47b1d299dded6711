#pragma once
// The owner's files with public keys and key lists. Errors of all functions: kInvalid, kNotFound, kIo.

#include <string>

#include "services/shared/bundle/key_list.h"

namespace es::client::bundles {

// Writes the public part of `key` as PEM.
Status write_public_key(const std::string& path, const crypto::PrivateKey& key);

// Returns the digest of a public key. `source` is that digest, or a file with the key as PEM or with
// the output of `bundle key`. A private key is refused.
Result<std::string> read_public_key(const std::string& source);

// Accepts the list of any root key. Errors: also kCorrupt.
Result<bundle::KeyList> read_key_list(const std::string& path);

// Returns the list for a bundle that `key` signs; none if `path` is empty. Refuses a list without
// that key.
Result<bundle::KeyList> read_key_list_for(const std::string& path, const crypto::PrivateKey& key);

}  // namespace es::client::bundles
