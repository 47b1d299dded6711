#include "services/client/engine/signing_key.h"

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/engine/contexts.h"

namespace es::client {

std::string default_key_file() { return user_config_directory() + "/bundle.key"; }

Result<crypto::PrivateKey> read_signing_key(const std::string& path) {
  ES_TRY(const std::string bytes, os::read_file(path, os::kSmallFileBytes));
  if (auto key = crypto::PrivateKey::parse(bytes); key.ok())
    return key;  // A key in DER is no text.
  ES_TRY(const std::string text, os::plain_text(bytes, path));
  auto key = crypto::PrivateKey::parse(text);
  if (key.ok()) return key;
  if (path.ends_with(".pub"))
    return invalid(path + " is not a private key; signing needs the file without .pub");
  return invalid(path +
                 " is not a private key on the curve P-256; `edgeswarm bundle key` makes one");
}

Status write_signing_key(const std::string& path, const crypto::PrivateKey& key) {
  if (const size_t slash = path.rfind('/'); slash != path.npos)
    ES_CHECK(os::make_directories(path.substr(0, slash + 1), 0700));
  return os::write_file_atomically(path, std::string(key.to_pem().view()) + kSigningKeyMark, 0600);
}

}  // namespace es::client
