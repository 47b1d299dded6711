#pragma once
// BundleFile: a bundle on untrusted storage, or on a server. Each read of a part is verified again,
// because a USB stick can return different data the second time.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/block.h"
#include "platform/linux/layers/byte_source.h"
#include "services/shared/bundle/manifest.h"

namespace es::bundle {

// Returns the name of a file that has only this part: the digits of its digest. Errors: kInvalid.
Result<std::string> part_file_name(const Part& part);
// Returns the path of a shared part, relative to the bundle's directory. It needs no escapes in a
// URL. Errors: kInvalid.
Result<std::string> shared_path(const Part& part);
// Returns the root block of a part with images. Errors: kInvalid.
Result<layers::Block> root_block(const Part& part);
// Returns the blocks of a part that begins at `offset` in `file`. One that differs from its
// reference causes the error `mismatch`.
std::unique_ptr<layers::BlockSource> blocks_in_file(os::FileHandle file, uint64_t offset,
                                                    Error mismatch);

// Copies parts of a bundle from a server into a directory, under their part_file_name(). `offset`
// is that of the part in the bundle. Errors: kUnavailable for all that another attempt may solve;
// kCorrupt if the server's bundle is damaged; kIo, kInvalid.
class PartFetcher {
 public:
  virtual ~PartFetcher() = default;
  virtual const std::string& directory() const = 0;
  // Both verify what the directory has already, and fetch the rest.
  virtual Status fetch_part(const Part& part, uint64_t offset) = 0;
  virtual Status fetch_blocks(const Part& part, uint64_t offset,
                              std::vector<layers::Block> blocks) = 0;
};

// Each `part` must refer to an element of parts(). With a bundle on a server, the functions that
// fetch or read also have the errors of PartFetcher.
class BundleFile {
 public:
  // Verifies the header and the size of the file. `trust`: see parse_header(). Errors: those of
  // parse_header(); kNotFound, kIo.
  static Result<BundleFile> open(const std::string& path, const Trust* trust = nullptr);
  // `header` is parsed from `header_text`. With a `fetcher`, `path` is only for messages.
  BundleFile(std::string path, Header header, std::string header_text,
             std::shared_ptr<PartFetcher> fetcher)
      : path_(std::move(path)),
        header_(std::move(header)),
        header_text_(std::move(header_text)),
        fetcher_(std::move(fetcher)) {}

  const std::string& path() const { return path_; }
  const Header& header() const { return header_; }
  const std::string& header_text() const { return header_text_; }
  const std::vector<Part>& parts() const { return header_.manifest.parts; }
  bool is_remote() const { return fetcher_ != nullptr; }

  // Checks each part against its digest, unless the bundle is on a server: what comes from there is
  // checked when it arrives. Errors: kCorrupt, kIo.
  Status verify() const;
  Status verify(const Part& part) const;

  // Makes sure that read() need not wait for a server.
  Status fetch(const Part& part) const;
  // True if the part was not fetched, or is a hole in the file (upgrade/transfer.h).
  bool lacks(const Part& part) const;

  // Fetches and opens the part. The source ends with kCorrupt if the data does not match the
  // digest. Errors: kNotFound, kIo; kCorrupt if a shared part is missing.
  Result<std::unique_ptr<layers::ByteSource>> read(const Part& part) const;
  // Returns the blocks of a part, with the same errors. This object must outlive them.
  std::unique_ptr<layers::BlockSource> blocks(const Part& part) const;

 private:
  class Blocks;
  uint64_t offset_of(const Part& part) const;
  // Returns the file that has the part, at the part's first byte.
  Result<os::FileHandle> open_part(const Part& part) const;
  Error mismatch(const Part& part) const;

  std::string path_;
  Header header_;
  std::string header_text_;
  std::shared_ptr<PartFetcher> fetcher_;
};

}  // namespace es::bundle
