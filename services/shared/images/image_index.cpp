#include "services/shared/images/image_index.h"

#include "core/wire/codec.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::images {

namespace {

constexpr size_t kMaxIndexBytes = 16 << 20;  // the file is read into memory as a whole

}  // namespace

// The file contains the digest of the encoded index, a line feed, and the encoded index.
Result<Index> read_index(const std::string& path) {
  auto file = os::read_file(path, kMaxIndexBytes);
  if (!file.ok() && file.error().code == Errc::kNotFound) return Index{};
  if (!file.ok()) return std::move(file).error();
  const std::string_view bytes = *file;
  const size_t line = bytes.find('\n');
  if (line == bytes.npos || layers::digest_of(bytes.substr(line + 1)) != bytes.substr(0, line))
    return corrupt(path + " is damaged");
  return wire::decode<Index>(bytes.substr(line + 1));
}

Status write_index(const std::string& path, const Index& index) {
  const std::string bytes = wire::encode(index);
  return os::write_file_atomically(path, layers::digest_of(bytes) + "\n" + bytes, 0600);
}

}  // namespace es::images
