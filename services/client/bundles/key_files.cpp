#include "services/client/bundles/key_files.h"

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "core/model/key_list.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::bundles {

namespace {

constexpr std::string_view kPublicKeyBegin = "-----BEGIN PUBLIC KEY-----";
constexpr std::string_view kPublicKeyEnd = "-----END PUBLIC KEY-----";
constexpr size_t kPemLineBytes = 64;
// The SubjectPublicKeyInfo of each key on P-256 has this size, and begins like this in base 64.
constexpr size_t kPublicKeyInfoBytes = 91;
constexpr std::string_view kPublicKeyInfoStart = "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE";

// Returns an empty string unless `pem` is a key on P-256. No list would ever fit any other key.
std::string digest_of_public_pem(std::string_view pem) {
  if (!pem.starts_with(kPublicKeyBegin) || !pem.ends_with(kPublicKeyEnd)) return {};
  std::string body(cut_at(pem.substr(kPublicKeyBegin.size()), '-').first);
  std::erase_if(body, [](char c) { return c == '\n' || c == '\r'; });
  const std::string der = from_base64(body).value_or("");
  if (!body.starts_with(kPublicKeyInfoStart) || der.size() != kPublicKeyInfoBytes) return {};
  return layers::digest_of(der);
}

}  // namespace

Status write_public_key(const std::string& path, const crypto::PrivateKey& key) {
  const std::string body = base64(key.public_key());
  std::string pem = std::string(kPublicKeyBegin) + "\n";
  for (size_t at = 0; at < body.size(); at += kPemLineBytes)
    pem += body.substr(at, kPemLineBytes) + "\n";
  return os::write_file_atomically(path, pem + std::string(kPublicKeyEnd) + "\n", 0644);
}

Result<std::string> read_public_key(const std::string& source) {
  if (is_digest(source)) return source;
  ES_TRY(const std::string bytes, os::read_file(source, os::kSmallFileBytes));
  if (bytes.find("PRIVATE KEY-----") != bytes.npos || crypto::PrivateKey::parse(bytes).ok())
    return invalid(source + " is a private key; give only its public part, " + source +
                   ".pub, or the digest that `edgeswarm bundle key` prints");
  ES_TRY(const std::string text, os::plain_text(bytes, source));
  if (const std::string digest = digest_of_public_pem(trimmed(text)); !digest.empty())
    return digest;
  const auto [setting, value] = cut_at(text, '=');
  if (trimmed(setting) == "bundle-key" && is_digest(trimmed(value)))
    return std::string(trimmed(value));
  return invalid(
      source +
      " is not a public key on the curve P-256; `edgeswarm bundle key FILE` makes FILE.pub");
}

Result<bundle::KeyList> read_key_list(const std::string& path) {
  ES_TRY(const std::string text, os::read_text_file(path, kMaxKeyListBytes));
  auto list = bundle::parse_key_list(trimmed(text), "");
  if (list.ok()) return list;
  return corrupt(path + " is not a key list, or is damaged; `edgeswarm bundle key-list` makes one");
}

Result<bundle::KeyList> read_key_list_for(const std::string& path, const crypto::PrivateKey& key) {
  if (path.empty()) return bundle::KeyList();
  ES_TRY(bundle::KeyList list, read_key_list(path));
  if (list.has(bundle::signer_of(key))) return list;
  return invalid("the signing key is not on the key list " + path +
                 "; choose another with --key, or sign a list that has it");
}

}  // namespace es::client::bundles
