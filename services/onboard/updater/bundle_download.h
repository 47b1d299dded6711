#pragma once
// BundleDownload: fetches parts and blocks of one bundle by ranges. Each part has a file, in which a
// block has the same offset as in the part. Nothing records what is there: the digests tell, so no
// power cut can make the download inconsistent.

#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "platform/linux/os/write_pacer.h"
#include "services/onboard/updater/remote_bundle.h"

namespace es::client::channel {

class BundleDownload final : public bundle::PartFetcher {
 public:
  // `parts` are those of the header that `remote` has now. `remote` must outlive this object.
  BundleDownload(RemoteBundle& remote, std::vector<bundle::Part> parts)
      : remote_(remote), header_(remote.cache_.header), parts_(std::move(parts)) {}

  // Creates the directory, and removes the parts of other bundles from it. Errors: kIo.
  Status prepare_directory() const;

  const std::string& directory() const override { return remote_.path_; }
  Status fetch_part(const bundle::Part& part, uint64_t offset) override;
  Status fetch_blocks(const bundle::Part& part, uint64_t offset,
                      std::vector<layers::Block> blocks) override;

 private:
  class Body;

  Result<os::FileHandle> open_file_of(const bundle::Part& part) const;
  Status store(const os::FileHandle& file, uint64_t offset, std::string_view bytes);
  Result<Body> request(const bundle::Part& part, uint64_t offset, uint64_t begin, uint64_t end);
  Error mismatch(const bundle::Part& part, const Body& body);
  Result<bool> receive_rest(const bundle::Part& part, uint64_t begin, Body& body);
  Result<bool> receive_whole_file(const bundle::Part& wanted, Body& body);
  Status try_whole_file(const bundle::Part& wanted, uint64_t offset, Body& body);
  Status try_part(const bundle::Part& part, uint64_t offset);
  Status try_blocks(const bundle::Part& part, uint64_t offset,
                    std::span<const layers::Block>& rest);
  Status repeat(const std::function<Status()>& attempt);

  RemoteBundle& remote_;
  const std::string header_;
  const std::vector<bundle::Part> parts_;
  std::set<std::string> complete_;  // the digests of the parts that are stored and verified
  uint64_t written_bytes_ = 0;      // shows whether an attempt has made progress
  os::WritePacer pacer_;
};

}  // namespace es::client::channel
