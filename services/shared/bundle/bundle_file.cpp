#include "services/shared/bundle/bundle_file.h"

#include <fcntl.h>
#include <unistd.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::bundle {

Result<BundleFile> BundleFile::open(const std::string& path, const Trust* trust) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_RDONLY));
  ES_TRY(const std::string start, os::read_rest(file.get(), path, kMaxHeaderBytes));
  auto header = parse_header(start, trust);
  if (!header.ok()) return prefixed(path + " ", header.error());
  const off_t size = lseek(file.get(), 0, SEEK_END);
  if (size < 0) return invalid(path + " must be a regular file");
  uint64_t rest = static_cast<uint64_t>(size) - header->size_bytes;
  for (const Part& part : header->manifest.parts) {
    if (part.size_bytes > rest) return corrupt(path + " is incomplete; copy it again");
    rest -= part.size_bytes;
  }
  if (rest != 0) return corrupt(path + " is damaged or was changed: it has bytes after its end");
  return BundleFile(path, std::move(*header));
}

Status BundleFile::verify() const {
  for (const Part& part : parts()) {
    ES_TRY(const auto source, read(part));
    ES_CHECK(layers::skip_all(*source));
  }
  return {};
}

Result<std::unique_ptr<layers::ByteSource>> BundleFile::read(const Part& part) const {
  uint64_t offset = header_.size_bytes;
  for (const Part* before = parts().data(); before != &part; ++before) offset += before->size_bytes;
  ES_TRY(os::FileHandle file, os::open_file(path_, O_RDONLY));
  if (lseek(file.get(), static_cast<off_t>(offset), SEEK_SET) < 0)
    return os::os_error("cannot read " + path_);
  return std::unique_ptr<layers::ByteSource>(std::make_unique<layers::VerifiedSource>(
      std::make_unique<layers::FilePart>(std::move(file), part.size_bytes), part.digest,
      corrupt(path_ + " is damaged or was changed: " + part.name + " does not match its digest")));
}

}  // namespace es::bundle
