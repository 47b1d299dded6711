#pragma once
// BundleFile: a bundle on untrusted storage. Each read of a part is verified again, because a USB
// stick can return different data the second time.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/byte_source.h"
#include "services/shared/bundle/manifest.h"

namespace es::bundle {

class BundleFile {
 public:
  // Verifies the header and the size of the file. `trust`: see parse_header(). Errors: those of
  // parse_header(); kNotFound, kIo.
  static Result<BundleFile> open(const std::string& path, const Trust* trust = nullptr);

  const std::string& path() const { return path_; }
  const Header& header() const { return header_; }
  const std::vector<Part>& parts() const { return header_.manifest.parts; }

  // Checks each part against its digest. Errors: kCorrupt, kIo.
  Status verify() const;

  // Opens `part`, which must refer to an element of parts(). The source ends with kCorrupt if the
  // data does not match the digest. Errors: kNotFound, kIo.
  Result<std::unique_ptr<layers::ByteSource>> read(const Part& part) const;

 private:
  BundleFile(std::string path, Header header)
      : path_(std::move(path)), header_(std::move(header)) {}

  std::string path_;
  Header header_;
};

}  // namespace es::bundle
