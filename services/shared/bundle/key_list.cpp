#include "services/shared/bundle/key_list.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "core/model/key_list.h"
#include "platform/linux/layers/layer_store.h"

namespace es::bundle {

namespace {

// No bundle begins like this, so the signature of one is never that of a list.
constexpr std::string_view kKeyListMagic = "key-list ";

Error untrusted(std::string message) { return {Errc::kUnauthorized, std::move(message)}; }

}  // namespace

bool KeyList::has(std::string_view key) const { return std::ranges::count(keys, key) > 0; }

KeyList sign_key_list(uint64_t version, std::vector<std::string> keys,
                      const crypto::PrivateKey& root_key) {
  ES_ASSERT(version != 0 && !keys.empty() && keys.size() <= kMaxListedKeys);
  const std::string words =
      std::string(kKeyListMagic) + std::to_string(version) + " " + joined_with(keys, ",");
  return {version, std::move(keys), layers::digest_of(root_key.public_key()),
          words + " " + base64(root_key.public_key()) + " " + base64(root_key.sign(words))};
}

Result<KeyList> parse_key_list(std::string_view text, std::string_view root_key) {
  const Error damaged = corrupt("has a key list that is damaged or was changed");
  if (text.size() > kMaxKeyListBytes || !text.starts_with(kKeyListMagic)) return damaged;
  const auto [version, rest] = cut_at(text.substr(kKeyListMagic.size()), ' ');
  const auto [keys, last_words] = cut_at(rest, ' ');
  const std::string signer = from_base64(cut_at(last_words, ' ').first).value_or("");
  const std::string signature = from_base64(cut_at(last_words, ' ').second).value_or("");
  if (signer.empty() || last_words != base64(signer) + " " + base64(signature)) return damaged;
  if (!root_key.empty() && layers::digest_of(signer) != root_key)
    return untrusted("has a key list that the root-key of this board has not signed");
  const std::string_view words = text.substr(0, text.size() - last_words.size() - 1);
  if (!crypto::verify_signature(signer, words, signature)) return damaged;

  KeyList list{parse_count(version).value_or(0), {}, layers::digest_of(signer), std::string(text)};
  for (const auto& key : split_nonempty(keys, ',')) {
    if (!is_digest(key)) return damaged;
    list.keys.emplace_back(key);
  }
  if (list.version == 0 || list.keys.empty() || list.keys.size() > kMaxListedKeys) return damaged;
  return list;
}

Result<KeyList> Trust::check(const std::string& signer, std::string_view list_text) const {
  const std::string outdated = ", but this board has key list " + std::to_string(key_list.version) +
                               "; create the bundle again, with the newest --key-list";
  if (list_text.empty() && key_list.version != 0) return untrusted("has no key list" + outdated);
  if (list_text.empty() || root_key.empty()) {
    if (std::ranges::count(bundle_keys, signer) > 0) return KeyList();
    // The line to add is not printed: it must come from the owner of the key, not from this file.
    return untrusted(
        "is signed with a key that this board does not trust; run `edgeswarm node "
        "add` for the board, or add the line of `edgeswarm bundle key` to edgeswarm.conf");
  }
  ES_TRY(KeyList list, parse_key_list(list_text, root_key));
  const std::string title = "key list " + std::to_string(list.version);
  if (list.version < key_list.version) return untrusted("has the older " + title + outdated);
  if (list.version == key_list.version && list.keys != key_list.keys)
    return untrusted("has another " + title + " than this board; sign one with a higher version");
  if (!list.has(signer))
    return untrusted("is signed with a key that is not on its " + title + ", and may be stolen");
  return list;
}

}  // namespace es::bundle
