#pragma once
// The log of a group: small passes that change only the content and the attributes of files. Each is
// appended with one sync, and applied without one. Such changes give the same result however much of
// them has reached the disk, if all are applied again in order. All functions block.

#include <string>
#include <vector>

#include "platform/linux/mirrors/mirror_directory.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

// Of the changes of one pass. A larger one gains little from the log.
constexpr size_t kMaxLoggedPassBytes = 256 << 10;
// Above this, the mirror is synced, and the log begins anew. Each pass reads all of it.
constexpr size_t kMaxLogBytes = 512 << 10;

inline bool may_be_logged(const Record& change) {
  return change.kind >= Record::kResize && change.kind <= Record::kSetAttributes;
}

struct LoggedPass {
  std::vector<Record> changes;          // as they have arrived
  std::vector<VolumeMirrorId> mirrors;  // by Record::volume
  std::vector<MirrorState> states;      // of each of these, after the changes

  static constexpr auto kFields = field_list(field(1, "Changes", &LoggedPass::changes),
                                             field(3, "Mirrors", &LoggedPass::mirrors),
                                             field(4, "States", &LoggedPass::states));
};

// Returns the passes up to the first that is torn; none without a log. Errors: kIo.
Result<std::vector<LoggedPass>> read_log(const std::string& path);
// Returns the size of the log's passes, which are durable. Pre: it has no torn pass. Errors: kIo.
Result<size_t> append_to_log(const std::string& path, const LoggedPass& pass);

}  // namespace es::mirrors
