#pragma once
// Decompressor: detects gzip (RFC 1952, any number of members) and zstd (RFC 8878, any number of
// frames) by their first bytes; other data passes unchanged. It does not judge the ratio, because
// honest data can have any. A caller bounds what it stores (layer_limits.h).

#include <cstdint>
#include <memory>

#include "platform/linux/layers/byte_source.h"

namespace es::layers {

class Decompressor final : public ByteSource {
 public:
  // Limit for all zstd decoders of this process together: a board has 512 MB. Must exceed the
  // largest window of one decoder, 128 MiB.
  static constexpr size_t kMaxZstdBytes = 192 << 20;

  // The part of that limit for images, so that none makes the daemon take more than 64 MiB. It has
  // room for one window of 32 MiB, or for three of the usual 8 MiB.
  static constexpr size_t kMaxImageZstdBytes = 33 << 20;

  // A decoder of an image waits until others leave it room.
  enum class Budget : uint8_t { kAll, kImages };
  // The CRC of gzip takes a sixth of its time. A caller that checks a digest does not need it.
  enum class Crc : uint8_t { kChecked, kIgnored };

  explicit Decompressor(ByteSource& from, Crc crc = Crc::kChecked, Budget budget = Budget::kAll);
  ~Decompressor() override;

  // Reads the first bytes, unless next() has done so. Errors: those of next().
  Result<bool> is_compressed();

  // Errors: kInvalid for damaged or incomplete data and for unsupported compressions; kLimit
  // if zstd needs more than its budget; kUnavailable if others hold that for minutes; those of the
  // source.
  Result<std::string_view> next() override;

 private:
  class Gzip;
  class Zstd;

  Status choose_method();
  Result<std::string_view> input();

  ByteSource* from_;
  Crc crc_;
  Budget budget_;
  bool has_chosen_ = false;
  std::string start_;                   // read to detect the method
  std::string first_;                   // `start_`, while it is the current input
  std::unique_ptr<ByteSource> method_;  // null: no compression
};

}  // namespace es::layers
