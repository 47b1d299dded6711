#include "platform/linux/mirrors/mirror_group.h"

#include <fcntl.h>

#include <algorithm>
#include <deque>
#include <span>

#include "platform/linux/mirrors/record_stream.h"
#include "platform/linux/mirrors/tree_writer.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::mirrors {

namespace {

// Applies changes to the mirrors of a pass. It skips those that were removed since.
class GroupWriter {
 public:
  Status open(const MirrorGroup& group, const MirrorIds& mirrors) {
    for (const VolumeMirrorId id : mirrors) {
      std::optional<TreeWriter>& writer = writers_.emplace_back();
      const MirrorDirectory mirror = group.directory_of(id);
      ES_TRY(const auto state, mirror.state());
      if (!state || (access(mirror.data_path().c_str(), F_OK) != 0 && errno == ENOENT)) continue;
      ES_TRY(layers::RootedDir root, layers::RootedDir::open(mirror.data_path()));
      writer.emplace(roots_.emplace_back(std::move(root)));
    }
    return {};
  }

  Status apply(Record& change) {
    if (change.volume >= writers_.size()) return invalid("a change names no volume");
    ES_CHECK(unpack_change(change));
    return writers_[change.volume] ? writers_[change.volume]->apply(change) : Status();
  }

  Status check_attributes() const {
    for (const std::optional<TreeWriter>& writer : writers_) {
      if (writer && !writer->refused_attribute().ok())
        return unsupported(writer->refused_attribute().error().message);
    }
    return {};
  }

 private:
  std::deque<layers::RootedDir> roots_;
  std::deque<std::optional<TreeWriter>> writers_;  // by Record::volume
};

Status sync_disk_of(const std::string& directory) {
  ES_TRY(const os::FileHandle handle, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  return os::sync_file_system(handle.get()) ? Status() : os::os_error("cannot sync " + directory);
}

Status apply_logged(const MirrorGroup& group, std::span<LoggedPass> passes) {
  GroupWriter writer;
  ES_CHECK(writer.open(group, passes.back().mirrors));
  for (LoggedPass& pass : passes) {
    for (Record& change : pass.changes) ES_CHECK(writer.apply(change));
  }
  return writer.check_attributes();
}

// A file of the journal can be applied again, but not after a part of the next one.
Status replay_journal(const std::string& journal, GroupWriter& writer,
                      const os::Cancellation& cancellation) {
  for (size_t number = 1; number <= kMaxJournalFiles; ++number) {
    const std::string path = journal + "/" + std::to_string(number);
    Result<os::FileHandle> file = os::open_file(path, O_RDONLY);
    if (!file.ok() && file.error().code == Errc::kNotFound) continue;
    if (!file.ok()) return file.error();
    for (RecordStream records(file->get(), cancellation);;) {
      ES_TRY(Record change, records.receive());
      if (change.kind == 0) break;
      ES_CHECK(writer.apply(change));
    }
    *file = {};  // FUSE would only rename an open file, and the journal could not be removed
    ES_CHECK(sync_disk_of(journal));
    ES_CHECK(os::remove_file(path));
  }
  return writer.check_attributes();
}

bool may_succeed_later(const Status& applied) {
  if (applied.ok()) return false;
  const Errc code = applied.error().code;
  return code == Errc::kIo || code == Errc::kPrecondition || code == Errc::kLimit;
}

bool does_not_fit(const Status& applied) {
  return !applied.ok() && applied.error().code != Errc::kUnsupported;
}

Error mark_incomplete(LoggedPass& pass, const Error& misfit) {
  for (MirrorState& state : pass.states) state.generation.clear();
  return invalid("the mirror was damaged, and is copied again: " + misfit.message);
}

}  // namespace

Result<LoggedPass> MirrorGroup::last_pass() const {
  for (const char* name : {"/journal/log", "/log"}) {
    ES_TRY(std::vector<LoggedPass> passes, read_log(path_of(name)));
    if (!passes.empty()) return std::move(passes.back());
  }
  return LoggedPass();
}

Result<MirrorStates> MirrorGroup::states() const {
  MirrorStates found;
  for (const VolumeMirrorId id : ids_) {
    ES_TRY(const auto saved, directory_of(id).state());
    if (saved) found[id] = *saved;
  }
  for (const VolumeMirrorId id : ids_) {
    ES_TRY(const LoggedPass last, MirrorGroup(parent_, {id}).last_pass());
    for (size_t i = 0; i < last.mirrors.size(); ++i) {
      if (found.contains(last.mirrors[i])) found[last.mirrors[i]] = last.states[i];
    }
  }
  return found;
}

Status MirrorGroup::log(std::vector<Record> changes, std::vector<MirrorState> states) const {
  LoggedPass pass{std::move(changes), ids_, std::move(states)};
  ES_TRY(const size_t size, append_to_log(path_of("/log"), pass));
  return size <= kMaxLogBytes && apply_logged(*this, {&pass, 1}).ok() ? Status() : checkpoint();
}

Status MirrorGroup::checkpoint() const {
  ES_TRY(std::vector<LoggedPass> passes, read_log(path_of("/log")));
  if (passes.empty()) return os::remove_file(path_of("/log"));
  LoggedPass& last = passes.back();
  Status applied = apply_logged(*this, passes);
  if (may_succeed_later(applied)) return applied;
  if (does_not_fit(applied)) applied = mark_incomplete(last, applied.error());
  ES_CHECK(sync_disk_of(parent_));
  for (size_t i = 0; i < last.mirrors.size(); ++i) {
    const MirrorDirectory mirror = directory_of(last.mirrors[i]);
    ES_TRY(const auto saved, mirror.state());
    if (saved) ES_CHECK(mirror.save(last.states[i]));
  }
  ES_CHECK(os::remove_file(path_of("/log")));
  return applied;
}

// The journal takes the place of the log, so the changes in that must be on the disk first.
Status MirrorGroup::commit(std::vector<MirrorState> states) const {
  ES_TRY(const std::vector<LoggedPass> logged, read_log(path_of("/log")));
  if (std::ranges::any_of(logged, [](const LoggedPass& pass) { return !pass.changes.empty(); }))
    ES_CHECK(sync_disk_of(parent_));
  ES_CHECK(append_to_log(path_of("/pending/log"), {{}, ids_, std::move(states)}));
  return os::rename_durably(pending_path(), path_of("/journal"));
}

Status MirrorGroup::apply_journal(const os::Cancellation& cancellation) const {
  const std::string journal = path_of("/journal");
  const std::string next_log = journal + "/log";
  ES_TRY(std::vector<LoggedPass> committed, read_log(next_log));
  if (committed.empty()) return os::remove_tree(journal);
  LoggedPass& pass = committed.back();
  GroupWriter writer;
  ES_CHECK(writer.open(*this, pass.mirrors));
  Status applied = std::ranges::all_of(pass.states, &MirrorState::is_complete)
                       ? replay_journal(journal, writer, cancellation)
                       : Status();
  if (may_succeed_later(applied)) return applied;
  if (does_not_fit(applied)) {
    applied = mark_incomplete(pass, applied.error());
    ES_CHECK(os::remove_file(journal + "/failed"));
    ES_CHECK(append_to_log(journal + "/failed", pass));
    ES_CHECK(os::rename_durably(journal + "/failed", next_log));
  }
  ES_CHECK(os::rename_durably(next_log, path_of("/log")));
  ES_CHECK(os::remove_tree(journal));
  return applied;
}

Status MirrorGroup::recover(const os::Cancellation& cancellation) const {
  for (const VolumeMirrorId id : ids_) {
    if (!os::exists(directory_of(id).path())) continue;
    const MirrorGroup first(parent_, {id});
    ES_CHECK(os::remove_tree(first.pending_path()));
    ES_CHECK(first.apply_journal(cancellation));
    if (os::exists(first.path_of("/log"))) ES_CHECK(first.checkpoint());
  }
  return {};
}

}  // namespace es::mirrors
