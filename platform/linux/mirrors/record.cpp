#include "platform/linux/mirrors/record.h"

#include <zstd.h>

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/base/unset_bytes.h"
#include "core/base/utf8.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/rooted_dir.h"

namespace es::mirrors {

bool is_clean_path(const std::string& path) {
  const Result<std::string> cleaned = layers::RootedDir::clean(path);
  return cleaned.ok() && *cleaned == path;
}

void append_frame(const Record& record, std::string& bytes) {
  const std::string encoded = wire::encode(record);
  append_big_endian(encoded.size(), 4, bytes);
  bytes += encoded;
}

std::string frame(const Record& record) {
  std::string framed;
  append_frame(record, framed);
  return framed;
}

void Compressor::Free::operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }

void Compressor::compress(Record& record) {
  if (record.kind != Record::kWrite) return;
  if (!context_) context_.reset(ZSTD_createCCtx());
  if (!context_) return;
  std::string packed = unset_bytes(record.data.size() - 1);
  const size_t size = ZSTD_compressCCtx(context_.get(), packed.data(), packed.size(),
                                        record.data.data(), record.data.size(), 1);
  if (ZSTD_isError(size)) return;
  packed.resize(size);
  record.data = std::move(packed);
}

Status unpack_change(Record& record) {
  const bool names_path = record.kind == Record::kRename ||
                          (record.kind == Record::kCreate && record.type == kHardLink);
  const bool is_valid = record.is_change() && is_clean_path(record.path) &&
                        (!record.path.empty() || record.kind == Record::kSetAttributes) &&
                        (!names_path || (!record.target.empty() && is_clean_path(record.target))) &&
                        record.offset <= kMaxFileBytes && record.length <= kMaxFileBytes &&
                        (record.kind != Record::kWrite || record.length <= kMaxWriteBytes);
  if (!is_valid) return invalid("a change of a file is malformed");
  if (record.kind != Record::kWrite || record.data.size() == record.length) return {};
  std::string bytes = unset_bytes(static_cast<size_t>(record.length));
  if (ZSTD_decompress(bytes.data(), bytes.size(), record.data.data(), record.data.size()) !=
      bytes.size())
    return invalid("compressed data is damaged");
  record.data = std::move(bytes);
  return {};
}

WallTime to_wall_time(const timespec& time) {
  return {std::clamp<int64_t>(time.tv_sec, -8'500'000'000, 8'800'000'000) * seconds(1).ns +
          time.tv_nsec};
}

Error about_file(const std::string& path, const Error& error) {
  return prefixed("\"" + (path.empty() ? "." : shortened(path)) + "\": ", error);
}

}  // namespace es::mirrors
