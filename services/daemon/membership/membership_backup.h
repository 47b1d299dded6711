#pragma once
// MembershipBackup: a sealed copy of the store's membership record, in a file outside the store.
// With it, a node whose store is damaged finds its cluster again
// (docs/internals/design/consensus.md#the-store).
//
// The copy is written before the record, or else removed. So it never has an older Raft ID than
// the one with which the node may have voted. Use it from one thread at a time.

#include <optional>
#include <string>

#include "core/base/log.h"
#include "core/wire/join.h"
#include "platform/linux/crypto/aead.h"

namespace es::daemon {

class MembershipBackup {
 public:
  // `data_key` outlives this object.
  MembershipBackup(std::string path, const crypto::Aead& data_key, Logger log)
      : path_(std::move(path)), data_key_(data_key), log_(std::move(log)) {}

  // Errors: kNotFound, kCorrupt, kLimit, kIo.
  Result<wire::Membership> load() const;
  // `record`: an encoded wire::Membership; nothing: the node has none. Writes only if the file
  // differs. Errors: kIo if the file can be neither replaced nor removed.
  Status save(const std::optional<std::string>& record) const;

 private:
  Result<std::string> read_record() const;

  std::string path_;
  const crypto::Aead& data_key_;
  Logger log_;
};

}  // namespace es::daemon
