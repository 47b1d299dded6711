#include "platform/linux/mirrors/tree_digest.h"

#include "core/model/volume_mirror.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/mirrors/tree_differ.h"

namespace es::mirrors {

static_assert(kMirrorDigestBytes == crypto::kHashKeyBytes + sizeof(crypto::Digest));

std::string tree_digest(const TreeIndex& index) {
  std::string hashes;
  const auto add = [&](const crypto::KeyedHash& hash) { hashes.append(hash.begin(), hash.end()); };
  for (const auto& [path, entry] : index.entries) {
    const std::vector<Block>& blocks = entry.content->blocks;
    add(crypto::keyed_hash(
        index.key,
        frame({.path = path, .target = entry.target, .type = entry.type, .length = entry.size})));
    add(crypto::keyed_hash(
        index.key, {reinterpret_cast<const char*>(blocks.data()), blocks.size() * sizeof(Block)}));
    add(entry.attributes);
  }
  const crypto::Digest digest = crypto::sha256(hashes);
  return index.key + std::string(digest.begin(), digest.end());
}

Status check_tree_digest(const std::string& path, const std::string& digest,
                         const os::Cancellation& cancellation) {
  if (digest.size() != kMirrorDigestBytes) return conflict("the digest is malformed");
  TreeIndex index;
  index.key = digest.substr(0, crypto::kHashKeyBytes);
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(path));
  ES_CHECK(TreeDiffer(root, index, nullptr, cancellation).run(true));
  if (tree_digest(index) != digest) return conflict("it differs from what its last pass has sent");
  return {};
}

}  // namespace es::mirrors
