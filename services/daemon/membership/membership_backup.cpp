#include "services/daemon/membership/membership_backup.h"

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::daemon {

namespace {

constexpr std::string_view kBackupAssociatedData = "membership";
// Far above a record with the longest lists of removed nodes and former managers.
constexpr size_t kMaxBackupBytes = 1 << 20;

}  // namespace

Result<std::string> MembershipBackup::read_record() const {
  ES_TRY(const std::string sealed, os::read_file(path_, kMaxBackupBytes));
  auto record = data_key_.open(sealed, kBackupAssociatedData);
  if (!record.ok()) return corrupt(path_ + " is damaged, or data.key is");
  return record;
}

Result<wire::Membership> MembershipBackup::load() const {
  ES_TRY(const std::string record, read_record());
  return wire::decode<wire::Membership>(record);
}

Status MembershipBackup::save(const std::optional<std::string>& record) const {
  if (record) {
    if (const auto stored = read_record(); stored.ok() && *stored == *record) return {};
    const Status written =
        os::write_file_atomically(path_, data_key_.seal(*record, kBackupAssociatedData), 0600);
    if (written.ok()) return {};
    // On a full disk, the store still has space in its log, and must not fail because of this.
    log_.warn("cannot back up the membership", {{"error", written.error()}});
  }
  return os::exists(path_) ? os::remove_file(path_) : Status();
}

}  // namespace es::daemon
