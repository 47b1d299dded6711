#include "platform/linux/mirrors/tree_digest.h"

#include "core/model/volume_mirror.h"
#include "platform/linux/mirrors/tree_differ.h"

namespace es::mirrors {

static_assert(kMirrorDigestBytes == crypto::kHashKeyBytes + sizeof(HashSum));

std::string tree_digest(TreeIndex& index) {
  return index.files.has_assumed() ? "" : index.key + bytes_of(index.files.sum());
}

Status check_tree_digest(const std::string& path, const std::string& digest,
                         const os::Cancellation& cancellation) {
  if (digest.size() != kMirrorDigestBytes) return conflict("the digest is malformed");
  TreeIndex index = TreeIndex::with_key(digest.substr(0, crypto::kHashKeyBytes), path + "/..");
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(path));
  ES_CHECK(TreeDiffer(root, index, nullptr, cancellation).run(true));
  if (tree_digest(index) != digest) return conflict("it differs from what its last pass has sent");
  return {};
}

}  // namespace es::mirrors
