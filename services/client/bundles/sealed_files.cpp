#include "services/client/bundles/sealed_files.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/base64.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/random.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/loaded_images.h"
#include "services/client/stack/file_image.h"

namespace es::client::bundles {

namespace {

// This is part of the format. Each record but the last has this much plain text.
constexpr size_t kSealedRecordBytes = 64 << 10;
constexpr crypto::Cipher kFilesCipher = crypto::Cipher::kChaCha20Poly1305;

// Encrypts or decrypts a stream. The number of a record is its associated data.
class SealedRecords final : public layers::ByteSource {
 public:
  enum class Direction : uint8_t { kSeal, kOpen };

  SealedRecords(layers::ByteSource& from, crypto::Aead key, Direction direction)
      : from_(from), key_(std::move(key)), seals_(direction == Direction::kSeal) {}

  Result<std::string_view> next() override {
    const size_t wanted_bytes = kSealedRecordBytes + (seals_ ? 0 : crypto::kSealOverhead);
    std::string record;
    while (record.size() < wanted_bytes && !has_ended_) {
      if (rest_.empty()) {
        ES_TRY(rest_, from_.next());
        has_ended_ = rest_.empty();
      }
      const size_t bytes = std::min(rest_.size(), wanted_bytes - record.size());
      record.append(rest_.substr(0, bytes));
      rest_.remove_prefix(bytes);
    }
    if (record.empty()) return std::string_view();
    const std::string number = std::to_string(count_++);
    ES_TRY(result_,
           seals_ ? Result<std::string>(key_.seal(record, number)) : key_.open(record, number));
    return std::string_view(result_);
  }

 private:
  layers::ByteSource& from_;
  crypto::Aead key_;
  bool seals_;
  std::string_view rest_;  // of the last chunk of `from_`
  bool has_ended_ = false;
  uint64_t count_ = 0;
  std::string result_;
};

struct NeededFiles {
  const Part* part;
  std::string key;
};

// The name of an image follows from its files, so a site downloads no path that is unchanged.
Result<std::vector<NeededFiles>> needed_files(EngineClient& engine, const BundleFile& file,
                                              const Deploy& deploy) {
  std::vector<NeededFiles> needed;
  for (const auto& [stack, paths] : deploy.paths) {
    for (const BoundPath& path : paths) {
      const std::optional<SealedImage>& sealed = path.content.sealed;
      if (!sealed) continue;
      ES_TRY(const auto loaded, list_loaded_images(engine, {path.content.image}));
      if (!loaded.empty()) continue;
      const auto part = std::ranges::find(file.parts(), sealed->part_digest, &Part::digest);
      if (part == file.parts().end()) return invalid(path.location + "the bundle lacks its files");
      needed.push_back({&*part, from_base64(sealed->key).value_or("")});
    }
  }
  return needed;
}

}  // namespace

Result<Content> seal_files(const std::string& stack, ProjectPath& source) {
  const std::string key = crypto::random_bytes(crypto::key_size(kFilesCipher));
  ES_TRY(crypto::Aead cipher, crypto::Aead::make(kFilesCipher, key));
  ES_TRY(const auto archive, open_file_image(source));
  SealedRecords records(*archive, std::move(cipher), SealedRecords::Direction::kSeal);
  layers::HashedSource hashed(records);
  ES_TRY(os::FileHandle file, copy_to_temporary_file(hashed));
  Part part{PartKind::kFiles, stack, hashed.bytes(), hashed.digest(), {}, {}};
  source.sealed = SealedImage{part.digest, base64(key)};
  return Content{std::move(part), std::move(file), {}};
}

Result<std::unique_ptr<layers::ByteSource>> open_sealed_files(layers::ByteSource& part,
                                                              std::string_view key) {
  ES_TRY(crypto::Aead cipher, crypto::Aead::make(kFilesCipher, key));
  return std::unique_ptr<layers::ByteSource>(
      std::make_unique<SealedRecords>(part, std::move(cipher), SealedRecords::Direction::kOpen));
}

Status fetch_sealed_files(EngineClient& engine, const BundleFile& file, const Deploy& deploy) {
  ES_TRY(const std::vector<NeededFiles> needed, needed_files(engine, file, deploy));
  for (const NeededFiles& one : needed) ES_CHECK(file.fetch(*one.part));
  return {};
}

Status load_sealed_files(const Console& console, EngineClient& engine, const BundleFile& file,
                         const Deploy& deploy) {
  ES_TRY(const std::vector<NeededFiles> needed, needed_files(engine, file, deploy));
  for (const NeededFiles& one : needed) {
    ES_TRY(const auto sealed, file.read(*one.part));
    ES_TRY(const auto archive, open_sealed_files(*sealed, one.key));
    http::ClientRequest load = load_request(true);
    load.upload = [&archive] { return archive->next(); };
    ES_TRY(const http::Response response, engine.request(std::move(load)));
    ES_CHECK(print_load_response(console, response.body, true));
  }
  return {};
}

}  // namespace es::client::bundles
