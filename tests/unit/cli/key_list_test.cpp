// Which bundles a board accepts before and after its root key has signed a list.

#include "core/model/key_list.h"

#include <doctest.h>

#include "services/shared/bundle/manifest.h"

namespace es::bundle {
namespace {

struct OwnerAndThief {
  static std::string header(const crypto::PrivateKey& key, const KeyList& list) {
    Manifest manifest{"shop", 1, {}};
    manifest.key_list = list;
    return serialize_header(manifest, key);
  }

  const crypto::PrivateKey root = crypto::PrivateKey::generate();
  const crypto::PrivateKey stolen = crypto::PrivateKey::generate();
  const crypto::PrivateKey kept = crypto::PrivateKey::generate();
  const KeyList first = sign_key_list(1, {signer_of(stolen), signer_of(kept)}, root);
  const KeyList second = sign_key_list(2, {signer_of(kept)}, root);
  const Trust without_root{{signer_of(stolen)}};
  const Trust new_card{{signer_of(stolen)}, signer_of(root)};
  const Trust revoked{{signer_of(stolen)}, signer_of(root), second};
};

TEST_CASE_FIXTURE(OwnerAndThief, "a board accepts only the keys of its newest list") {
  const KeyList forged = sign_key_list(9, {signer_of(stolen)}, stolen);
  std::string spliced = header(kept, first);
  spliced.replace(spliced.find(first.text), first.text.size(), second.text);
  const struct {
    const Trust& trust;
    std::string text;
    const char* outcome;
  } cases[] = {
      {without_root, header(stolen, forged), "accepted with list 0"},
      {without_root, header(kept, second), "does not trust"},
      {new_card, header(stolen, {}), "accepted with list 0"},
      {new_card, header(kept, second), "accepted with list 2"},
      {new_card, header(stolen, second), "not on its key list 2"},
      {new_card, header(stolen, forged), "has not signed"},
      {revoked, header(kept, second), "accepted with list 2"},
      {revoked, header(stolen, {}), "has no key list"},
      {revoked, header(kept, first), "has the older key list 1"},
      {revoked, header(stolen, sign_key_list(2, first.keys, root)), "has another key list 2"},
      {revoked, spliced, "its signature does not match"},
  };
  for (const auto& one : cases) {
    const auto parsed = parse_header(one.text, &one.trust);
    const std::string outcome =
        parsed.ok() ? "accepted with list " + std::to_string(parsed->manifest.key_list.version)
                    : parsed.error().message;
    CAPTURE(outcome);
    CHECK(outcome.find(one.outcome) != outcome.npos);
  }
}

TEST_CASE_FIXTURE(OwnerAndThief, "a key list with a changed word is refused") {
  for (size_t at = 0; at < second.text.size(); at += 9) {
    std::string text = second.text;
    text[at] = text[at] == '3' ? '4' : '3';
    CAPTURE(at);
    CHECK_FALSE(parse_key_list(text, signer_of(root)).ok());
  }
}

TEST_CASE_FIXTURE(OwnerAndThief, "the longest key list is in the bytes that a poll reads") {
  const KeyList list =
      sign_key_list(UINT64_MAX, std::vector(kMaxListedKeys, signer_of(kept)), root);
  const std::string start = header(kept, list).substr(0, kMaxKeyListBytes);
  CHECK(parse_key_list(key_list_text(start), signer_of(root)).value().version == UINT64_MAX);
}

}  // namespace
}  // namespace es::bundle
