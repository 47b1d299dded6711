#include "platform/linux/mirrors/mirror_directory.h"

#include <fcntl.h>

#include <span>

#include "core/wire/codec.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/mirrors/change_log.h"
#include "platform/linux/mirrors/record_stream.h"
#include "platform/linux/mirrors/tree_writer.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::mirrors {

namespace {

constexpr const char* kStateFile = "/mirror";

Result<std::optional<MirrorState>> read_state(const std::string& directory) {
  const Result<std::string> bytes = os::read_small_file(directory + kStateFile);
  if (bytes.ok()) return std::optional(wire::decode<MirrorState>(*bytes).value_or({}));
  if (bytes.error().code != Errc::kNotFound) return bytes.error();
  return std::optional<MirrorState>();
}

Status replay_file(int file, TreeWriter& writer, const os::Cancellation& cancellation) {
  RecordStream records(file, cancellation);
  for (;;) {
    ES_TRY(Record change, records.receive());
    if (change.kind == 0) return {};
    ES_CHECK(unpack_change(change));
    ES_CHECK(writer.apply(change));
  }
}

Status apply_logged(const layers::RootedDir& root, std::span<LoggedPass> passes) {
  TreeWriter writer(root);
  for (LoggedPass& pass : passes) {
    for (Record& change : pass.changes) {
      ES_CHECK(unpack_change(change));
      ES_CHECK(writer.apply(change));
    }
  }
  const Status& refused = writer.refused_attribute();
  return refused.ok() ? refused : unsupported(refused.error().message);
}

}  // namespace

std::string MirrorState::new_generation() { return crypto::random_bytes(16); }

Result<std::optional<MirrorState>> MirrorDirectory::state() const {
  ES_TRY(auto applied, read_state(path_));
  if (!applied) return applied;
  ES_TRY(auto committed, read_state(journal_path()));
  if (committed) return committed;
  ES_TRY(const std::vector<LoggedPass> logged, read_log(log_path()));
  return logged.empty() ? applied : logged.back().state;
}

Status MirrorDirectory::log(LoggedPass pass) const {
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(data_path()));
  ES_TRY(const size_t size, append_to_log(log_path(), pass));
  return size <= kMaxLogBytes && apply_logged(root, {&pass, 1}).ok() ? Status() : checkpoint();
}

Status MirrorDirectory::checkpoint() const {
  if (!os::exists(log_path())) return {};
  ES_TRY(std::vector<LoggedPass> passes, read_log(log_path()));
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(data_path()));
  Status applied = apply_logged(root, passes);
  const Errc code = applied.ok() ? Errc::kUnsupported : applied.error().code;
  if (code == Errc::kIo || code == Errc::kLimit) return applied;
  if (code != Errc::kUnsupported) {
    passes.back().state.generation.clear();
    applied = invalid("the mirror was damaged, and is copied again: " + applied.error().message);
  }
  if (syncfs(root.descriptor()) != 0) return os::os_error("cannot sync " + data_path());
  if (!passes.empty()) ES_CHECK(save(passes.back().state));
  ES_CHECK(os::remove_file(log_path()));
  return applied;
}

Status MirrorDirectory::save(const MirrorState& state) const {
  return os::write_file_atomically(path_ + kStateFile, wire::encode(state), 0600);
}

Status MirrorDirectory::create(const Origin& origin) const {
  ES_CHECK(remove());
  ES_CHECK(os::make_directories(data_path(), 0700));
  return save({origin});
}

Status MirrorDirectory::remove() const {
  if (!os::exists(path_)) return {};
  ES_CHECK(os::remove_file(path_ + kStateFile));
  ES_CHECK(os::remove_file(path_ + ".commit"));
  return os::remove_tree(path_);
}

Status MirrorDirectory::commit(const MirrorState& state) const {
  ES_CHECK(MirrorDirectory(pending_path()).save(state));
  return os::rename_durably(pending_path(), journal_path());
}

Status MirrorDirectory::prepare(const MirrorState& state) const {
  ES_CHECK(MirrorDirectory(pending_path()).save(state));
  ES_TRY(const os::FileHandle directory, os::open_file(path_, O_RDONLY | O_DIRECTORY));
  return fsync(directory.get()) == 0 ? Status() : os::os_error("cannot sync " + path_);
}

Status MirrorDirectory::commit_prepared(const MirrorState& state) const {
  if (path_.ends_with(state.coordinator.to_string()))
    ES_CHECK(os::write_file_atomically(decision_path(state.coordinator), state.transaction, 0600));
  return os::rename_durably(pending_path(), journal_path());
}

void MirrorDirectory::drop_unprepared() const {
  if (!os::exists(pending_path() + kStateFile))
    static_cast<void>(os::remove_tree(pending_path()).ok());
}

Status MirrorDirectory::recover(const os::Cancellation& cancellation) const {
  if (!os::exists(path_)) return {};
  ES_TRY(const std::optional<MirrorState> prepared, read_state(pending_path()));
  if (prepared && !prepared->transaction.empty() &&
      os::read_small_file(decision_path(prepared->coordinator)).value_or("") ==
          prepared->transaction)
    ES_CHECK(os::rename_durably(pending_path(), journal_path()));
  ES_CHECK(os::remove_tree(pending_path()));
  ES_CHECK(checkpoint());
  ES_TRY(std::optional<MirrorState> committed, read_state(journal_path()));
  Status replayed;
  if (committed && committed->is_complete()) replayed = replay(cancellation);
  const Errc code = replayed.ok() ? Errc::kUnsupported : replayed.error().code;
  if (code == Errc::kIo || code == Errc::kPrecondition || code == Errc::kLimit) return replayed;
  if (code != Errc::kUnsupported) {
    committed->generation.clear();
    ES_CHECK(MirrorDirectory(journal_path()).save(*committed));
    replayed = invalid("the mirror was damaged, and is copied again: " + replayed.error().message);
  }
  if (committed) ES_CHECK(os::rename_durably(journal_path() + kStateFile, path_ + kStateFile));
  ES_CHECK(os::remove_tree(journal_path()));
  return replayed;
}

// A file of the journal can be applied again, but not after a part of the next one.
Status MirrorDirectory::replay(const os::Cancellation& cancellation) const {
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(data_path()));
  TreeWriter writer(root);
  for (size_t number = 1; number <= kMaxJournalFiles; ++number) {
    const std::string path = journal_path() + "/" + std::to_string(number);
    const Result<os::FileHandle> file = os::open_file(path, O_RDONLY);
    if (!file.ok() && file.error().code == Errc::kNotFound) continue;
    if (!file.ok()) return file.error();
    ES_CHECK(replay_file(file->get(), writer, cancellation));
    if (syncfs(root.descriptor()) != 0) return os::os_error("cannot sync " + data_path());
    ES_CHECK(os::remove_file(path));
  }
  const Status& refused = writer.refused_attribute();
  return refused.ok() ? refused : unsupported(refused.error().message);
}

}  // namespace es::mirrors
