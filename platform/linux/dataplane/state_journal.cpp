#include "platform/linux/dataplane/state_journal.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

// Changes may take as much as the snapshot, so that their amortized cost does not grow with the
// state, and at least this much: a few hundred changes.
constexpr size_t kMinJournalRoomBytes = 16 << 10;
// Far above twice the state of the largest cluster, at about 100 bytes for a task.
constexpr size_t kMaxJournalBytes = 64 << 20;

std::string with_length(const JournalRecord& record) {
  const std::string bytes = wire::encode(record);
  wire::Writer out;
  out.varint(bytes.size());
  return std::move(out).take() + bytes;
}

}  // namespace

bool StateJournal::set_enabled(bool is_enabled) {
  if (std::exchange(is_enabled_, is_enabled) == is_enabled) return false;
  if (!is_enabled) remove();
  return true;
}

Status StateJournal::write(const JournalRecord& change) {
  ES_ASSERT(is_enabled());
  const std::string bytes = with_length(change);
  if (bytes.size() <= room_bytes_ && append(bytes).ok()) return {};
  const std::string snapshot = with_length(snapshot_());
  room_bytes_ = std::max(snapshot.size(), kMinJournalRoomBytes);
  Status written = os::write_file_atomically(path_, snapshot, 0600);
  if (!written.ok()) remove();  // an outdated state would replace the kernel's current rules
  return written;
}

Status StateJournal::append(const std::string& bytes) {
  ES_TRY(const os::FileHandle file, os::open_file(path_, O_WRONLY | O_APPEND));
  if (!os::write_all(file.get(), bytes)) return os::os_error("cannot write " + path_);
  room_bytes_ -= bytes.size();
  return {};
}

void StateJournal::remove() {
  unlink(path_.c_str());
  room_bytes_ = 0;
}

// A daemon that was killed while it appended a change has not applied it to the kernel either.
std::vector<JournalRecord> StateJournal::read() const {
  const std::string bytes = os::read_file(path_, kMaxJournalBytes).value_or("");
  std::vector<JournalRecord> records;
  for (wire::Reader in(bytes); !in.done();) {
    const auto run = in.sub();
    if (!run.ok()) break;
    auto record = wire::decode<JournalRecord>(run->rest_view());
    if (!record.ok()) break;
    records.push_back(std::move(*record));
  }
  return records;
}

}  // namespace es::dataplane
