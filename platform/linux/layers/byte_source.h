#pragma once
// ByteSource: a stream that is read chunk by chunk. A chain of them reads an image: request body,
// decompressor, tar, hash, decompressor, tar. No chunk is larger than kMaxChunkBytes, so the whole
// chain needs only a few hundred kilobytes.

#include <memory>
#include <optional>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file_handle.h"

namespace es::layers {

// The output buffer of a decompressor. A chain has up to two of them.
constexpr size_t kMaxChunkBytes = 256 * 1024;

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Returns the next bytes, valid until the next call; empty at the end. Errors: those of the
  // source at the start of the chain.
  virtual Result<std::string_view> next() = 0;
};

class StringSource final : public ByteSource {
 public:
  explicit StringSource(std::string bytes) : bytes_(std::move(bytes)) {}
  Result<std::string_view> next() override {
    return std::exchange(is_read_, true) ? std::string_view() : bytes_;
  }

 private:
  std::string bytes_;
  bool is_read_ = false;
};

// The next `size` bytes of a file, or fewer if it ends earlier.
class FilePart final : public ByteSource {
 public:
  explicit FilePart(os::FileHandle file, uint64_t size = UINT64_MAX)
      : file_(std::move(file)), rest_(size) {}
  Result<std::string_view> next() override;

 private:
  os::FileHandle file_;
  uint64_t rest_;
  std::string chunk_;
};

// Passes on its input in chunks of at least 64 KiB, for a reader to which each chunk costs much. An archive
// of small files has two for each file.
class JoinedChunks final : public ByteSource {
 public:
  explicit JoinedChunks(ByteSource& from) : from_(from) {}
  Result<std::string_view> next() override;

 private:
  ByteSource& from_;
  std::string joined_;
  bool has_ended_ = false;
};

// Passes on its input, and counts and hashes it.
class HashedSource final : public ByteSource {
 public:
  explicit HashedSource(ByteSource& from) : from_(&from) {}

  Result<std::string_view> next() override;
  // "sha256:…" of all bytes. Pre: called once, after next() has returned the end.
  std::string digest();
  uint64_t bytes() const { return bytes_; }

 private:
  ByteSource* from_;
  crypto::Sha256 hash_;
  uint64_t bytes_ = 0;
};

// Passes on its input, but ends with `mismatch` unless all of it has this digest.
class VerifiedSource final : public ByteSource {
 public:
  VerifiedSource(std::unique_ptr<ByteSource> from, std::string digest, Error mismatch)
      : from_(std::move(from)),
        hashed_(*from_),
        digest_(std::move(digest)),
        mismatch_(std::move(mismatch)) {}
  Result<std::string_view> next() override;

 private:
  std::unique_ptr<ByteSource> from_;
  HashedSource hashed_;
  std::string digest_;
  Error mismatch_;
  std::optional<bool> matches_;  // known at the end
};

// Passes on its input until a cancellation. Both arguments outlive it.
class CancellableSource final : public ByteSource {
 public:
  CancellableSource(ByteSource& from, const os::Cancellation& cancellation)
      : from_(&from), cancellation_(&cancellation) {}
  Result<std::string_view> next() override {
    ES_CHECK(cancellation_->check());
    return from_->next();
  }

 private:
  ByteSource* from_;
  const os::Cancellation* cancellation_;
};

// Reads to the end. Errors: kLimit if there are more than `max_bytes` bytes.
Result<std::string> read_all(ByteSource& from, size_t max_bytes);
// Reads to the end, and discards the bytes. Errors: those of the source.
Status skip_all(ByteSource& from);

// Returns "sha256:" and the SHA-256 of `bytes` in hexadecimal.
std::string digest_of(std::string_view bytes);

}  // namespace es::layers
