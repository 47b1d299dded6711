#pragma once
// ImageWriter: stores an archive of `image save` as the data of a part. A layer that the base has
// becomes a reference, and the places of the others are noted for later differential files.

#include "platform/linux/crypto/sha256.h"
#include "services/client/backup/backup_writer.h"

namespace es::client::backup {

class ImageWriter {
 public:
  // Both arguments outlive this object. `base_parts` is empty for a full file.
  ImageWriter(BackupWriter& out, const std::vector<ListedPart>& base_parts)
      : out_(out), base_parts_(base_parts) {}

  // Pre: the part is open. Errors: those of BackupWriter.
  Status write(std::string_view bytes);
  // Returns PartEnd::ranges. Errors: kInvalid if a blob does not have the digest in its name.
  Result<Ranges> finish() const;

 private:
  struct Blob {
    std::string digest;  // by its name
    Range range;
    bool is_in_base = false;
  };

  Status begin_member();
  void end_blob();

  BackupWriter& out_;
  const std::vector<ListedPart>& base_parts_;
  uint64_t position_ = 0;
  uint64_t header_position_ = 0;  // of the next member
  std::string header_;            // as much of it as has arrived
  std::optional<Blob> blob_;      // while its content arrives
  std::optional<crypto::Sha256> hash_;
  Ranges blobs_;
  bool has_wrong_digest_ = false;
};

}  // namespace es::client::backup
