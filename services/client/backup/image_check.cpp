#include "services/client/backup/image_check.h"

#include <cerrno>
#include <set>

#include "platform/linux/crypto/sha256.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/tar_reader.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::client::backup {

namespace {

// As for `image load`.
constexpr size_t kMaxImageArchiveFiles = 4'096;
constexpr size_t kMaxImageDocumentBytes = 4 << 20;

// A node saves its layers without compression, so their digests are their diff IDs.
Status check_images(layers::ByteSource& archive, const std::vector<std::string>& digests) {
  std::set<std::string> needed(digests.begin(), digests.end());
  std::set<std::string> found;
  layers::TarReader reader(archive);
  for (layers::TarEntry entry; found.size() + needed.size() < 2 * kMaxImageArchiveFiles;) {
    ES_TRY(const bool has_entry, reader.next(entry));
    if (!has_entry) break;
    crypto::Sha256 hash;
    std::string text;
    for (;;) {
      ES_TRY(const layers::TarReader::Chunk chunk, reader.content());
      if (chunk.bytes.empty()) break;
      hash.add(chunk.bytes);
      if (entry.size <= kMaxImageDocumentBytes) text += chunk.bytes;
    }
    found.insert("sha256:" + crypto::to_hex(hash.finish()));
    const json::Json document =
        text.starts_with('{') ? json::parse(text).value_or({}) : json::Json();
    for (const json::Json& layer : json::value_at(document, "/rootfs/diff_ids"))
      needed.insert(json::text_of(layer));
  }
  for (const std::string& digest : needed) {
    if (!found.contains(digest)) return invalid("what it has sent lacks " + digest.substr(0, 19));
  }
  return {};
}

}  // namespace

StreamCheck::Check image_check(std::vector<std::string> digests) {
  return [digests = std::move(digests)](layers::ByteSource& archive) {
    return check_images(archive, digests);
  };
}

}  // namespace es::client::backup
