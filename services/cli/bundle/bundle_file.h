#pragma once
// BundleFile: a bundle on a disk that nobody trusts. Each read of a part is verified again, because
// a USB stick can answer differently the second time.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/byte_source.h"
#include "services/cli/bundle/manifest.h"

namespace es::cli::bundle {

class BundleFile {
 public:
  // Does read_head(), and checks the size of the file. Errors: also kNotFound, kIo.
  static Result<BundleFile> open(const std::string& path,
                                 const std::vector<std::string>* trusted = nullptr);

  const std::string& path() const { return path_; }
  const Head& head() const { return head_; }
  const std::vector<Part>& parts() const { return head_.manifest.parts; }

  // Reads the whole file. Errors: kCorrupt, kIo.
  Status verify() const;

  // `part`: an element of parts(). The source ends with kCorrupt if the bytes are wrong.
  Result<std::unique_ptr<layers::ByteSource>> read(const Part& part) const;

 private:
  BundleFile(std::string path, Head head) : path_(std::move(path)), head_(std::move(head)) {}

  std::string path_;
  Head head_;
};

}  // namespace es::cli::bundle
