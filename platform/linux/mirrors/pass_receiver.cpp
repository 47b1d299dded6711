#include "platform/linux/mirrors/pass_receiver.h"

#include <fcntl.h>

#include <algorithm>
#include <bit>

#include "core/base/utf8.h"
#include "core/wire/codec.h"
#include "platform/linux/mirrors/change_log.h"
#include "platform/linux/mirrors/comparison.h"
#include "platform/linux/mirrors/damage.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/index_transfer.h"
#include "platform/linux/mirrors/record_stream.h"
#include "platform/linux/mirrors/tree_differ.h"
#include "platform/linux/mirrors/tree_writer.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/volumes/host_paths.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::mirrors {

namespace {

constexpr uint64_t kMaxCopyAgeNs = hours(24 * 365).ns;

Result<Hello> receive_hello(RecordStream& stream) {
  ES_TRY(const Record record, stream.receive());
  if (record.kind != Record::kHello || record.data.size() > kMaxHelloBytes)
    return invalid("the pass does not begin with a greeting");
  ES_TRY(Hello hello, wire::decode<Hello>(record.data));
  Volume& volume = hello.origin.volume;
  ES_CHECK(check_volume_name(volume.name));
  if (hello.key.size() != crypto::kHashKeyBytes || !volume.options.empty())
    return invalid("the greeting is malformed");
  volume.labels.erase(kAnonymousLabel);
  volume.set_aside.reset();
  return hello;
}

// A node gives a volume an empty "_data" if that is missing.
Status check_same_data(const Origin& old, const Origin& now) {
  if (now.is_restored || old.node != now.node || old.volume.created_at != now.volume.created_at ||
      old.data_born_at == now.data_born_at || old.data_born_at.ns == 0 || now.data_born_at.ns == 0)
    return {};
  return conflict("shows that the directory of the volume was replaced");
}

class PassReceiver {
 public:
  PassReceiver(RecordStream& stream, const MirrorDirectory& mirror, const layers::RootedDir& root,
               MirrorState state, const os::Cancellation& cancellation)
      : stream_(stream),
        mirror_(mirror),
        root_(root),
        state_(std::move(state)),
        cancellation_(cancellation) {}

  Result<ReceivedPass> run(const Hello& hello) {
    static const uint64_t incarnation = static_cast<uint64_t>(os::steady_now().ns) | 1;
    Stamp stamp =
        state_.is_complete() && state_.origin.volume.created_at == hello.origin.volume.created_at
            ? state_.stamp
            : Stamp();
    if (state_.origin.data_born_at != hello.origin.data_born_at) stamp.settled_before = {};
    ES_CHECK(stream_.send({.kind = Record::kHello,
                           .target = volumes::merge_record_version(mirror_.path()),
                           .offset = incarnation,
                           .data = state_.generation,
                           .stamp = stamp}));
    if (!state_.is_complete() || hello.generation != state_.generation)
      ES_CHECK(send_index(hello.key));
    for (;;) {
      ES_TRY(Record record, stream_.receive());
      if (record.kind == 0) return unavailable("the sender has given up");
      if (record.kind == Record::kDamage)
        return conflict(shortened(record.data, kMaxPassErrorBytes));
      const bool is_final = record.kind == Record::kCommit || record.kind == Record::kPrepare;
      if (is_final || record.kind == Record::kSync) ES_CHECK(unexplained_.finish_round());
      if (is_final) return commit(hello.origin, record);
      if (record.kind == Record::kBarrier || record.kind == Record::kSync)
        ES_CHECK(sync());
      else if (record.kind == Record::kCompare)
        ES_CHECK(compare(hello.key, record));
      else if (record.kind == Record::kSendIndex)
        ES_CHECK(send_index(hello.key));
      else if (record.kind == Record::kOwnerIndex)
        ES_CHECK(receive_owner_index(hello.key));
      else if (record.kind == Record::kMergeRecord)
        ES_CHECK(add_to_merge_record(record.data));
      else
        ES_CHECK(take(record));
      if (record.kind == Record::kSync) ES_CHECK(stream_.send({.kind = Record::kDone}));
    }
  }

 private:
  Status compare(const std::string& key, const Record& expected) {
    constexpr size_t kMaxPathBytes = 60;
    if (expected.type == 0)
      return stream_.send({.kind = Record::kDone, .data = std::exchange(differing_path_, {})});
    if (differing_path_.empty() && !matches(root_, key, expected))
      differing_path_ = expected.path.empty() ? "." : expected.path.substr(0, kMaxPathBytes);
    return {};
  }

  Status send_index(const std::string& key) {
    ES_CHECK(stream_.flush());
    TreeIndex index;
    index.key = key;
    ES_CHECK(TreeDiffer(root_, index, nullptr, cancellation_).run(true));
    return send_entries(index.entries, [this](const Record& one) { return stream_.send(one); });
  }

  Status receive_owner_index(const std::string& key) {
    result_.owner_index = std::make_shared<TreeIndex>();
    result_.owner_index->key = key;
    ES_TRY(result_.owner_index->entries, receive_entries([this] { return stream_.receive(); }));
    return {};
  }

  Status add_to_merge_record(const std::string& part) {
    merge_record_ = std::move(merge_record_).value_or("") + part;
    return merge_record_->size() <= layers::kMaxFileListBytes
               ? Status()
               : invalid("the list of merged files is too long");
  }

  Status take(Record& change) {
    const std::string framed = state_.is_complete() ? frame(change) : std::string();
    const bool is_logged = state_.is_complete() && journal_files_ == 0 && may_be_logged(change) &&
                           (logged_bytes_ += framed.size()) <= kMaxLoggedPassBytes;
    if (is_logged) logged_.push_back(change);
    ES_CHECK(unpack_change(change));
    const SpaceBudget::Need need = SpaceBudget::need_of(change);
    result_.written_bytes += framed.size() + change.data.size();
    has_changes_ = true;
    if (!state_.is_complete()) {
      is_dirty_ = true;
      ES_CHECK(space_.take(need));
      ES_CHECK(writer_.apply(change));
      return writer_.refused_attribute();
    }
    if (change.is_unexplained) ES_CHECK(unexplained_.examine(change, cancellation_));
    replay_need_.bytes += need.bytes;
    replay_need_.files += need.files;
    if (is_logged) return {};
    ES_CHECK(move_log_to_journal());
    return add_to_journal(framed);
  }

  Status move_log_to_journal() {
    if (logged_.empty()) return {};
    for (const Record& earlier : std::exchange(logged_, {}))
      ES_CHECK(add_to_journal(frame(earlier)));
    return sync();  // they may be of an earlier round
  }

  // The first mirror of the transaction decides for all, when its sender tells it to commit.
  Status commit_in_transaction(MirrorState next, const Record& prepare) {
    next.coordinator = VolumeMirrorId::parse(prepare.path).value_or(VolumeMirrorId());
    next.transaction = prepare.data;
    if (next.coordinator.empty() || next.transaction.size() != next.generation.size())
      return invalid("the transaction is malformed");
    ES_CHECK(mirror_.prepare(next));
    ES_CHECK(stream_.send({.kind = Record::kDone}));
    ES_TRY(const Record decision, stream_.receive());
    if (decision.kind != Record::kCommit) return unavailable("the sender has given up");
    return mirror_.commit_prepared(next);
  }

  Status add_to_journal(const std::string& framed) {
    is_dirty_ = true;
    ES_CHECK(space_.take({framed.size(), journal_ ? 0u : 2u}));
    if (!journal_) {
      if (++journal_files_ > kMaxJournalFiles) return invalid("the pass has too many rounds");
      ES_CHECK(os::make_directories(mirror_.pending_path(), 0700));
      ES_TRY(
          journal_,
          os::create_file(mirror_.pending_path() + "/" + std::to_string(journal_files_), {}, 0600));
    }
    return pacer_.write(journal_.get(), framed).ok() ? Status()
                                                     : os::os_error("cannot write a journal");
  }

  Status sync() {
    if (!std::exchange(is_dirty_, false)) return {};
    const os::FileHandle journal = std::exchange(journal_, {});
    if ((journal ? fsync(journal.get()) : syncfs(root_.descriptor())) == 0) return {};
    return os::os_error("cannot sync " + mirror_.path());
  }

  Result<ReceivedPass> commit(const Origin& origin, const Record& request) {
    const bool prepares = request.kind == Record::kPrepare;
    if (prepares) ES_CHECK(move_log_to_journal());
    result_.copied_at =
        CopyTime::ago({static_cast<int64_t>(std::min(request.length, kMaxCopyAgeNs))});
    ES_CHECK(sync());
    const bool is_new = has_changes_ || !state_.is_complete();
    const MirrorState next{origin, is_new ? MirrorState::new_generation() : state_.generation,
                           result_.copied_at, request.stamp};
    if (!logged_.empty() || (!is_new && next.stamp != state_.stamp)) {
      ES_CHECK(space_.take({replay_need_.bytes + logged_bytes_, 1}));
      ES_CHECK(mirror_.log({std::move(logged_), next}));
    } else if (journal_files_ > 0) {
      ES_CHECK(space_.take(replay_need_));
      ES_CHECK(mirror_.checkpoint());
      ES_CHECK(prepares ? commit_in_transaction(next, request) : mirror_.commit(next));
      ES_CHECK(mirror_.recover(cancellation_));
    } else if (is_new || origin != state_.origin) {
      // What an earlier pass has written may not be on the disk yet.
      if (is_new && !has_changes_ && syncfs(root_.descriptor()) != 0)
        return os::os_error("cannot sync " + mirror_.path());
      ES_CHECK(mirror_.checkpoint());
      ES_CHECK(mirror_.save(next));
    }
    if (const std::string path = mirror_.path() + volumes::kMergeRecordFile; merge_record_)
      ES_CHECK(merge_record_->empty() ? os::remove_file(path)
                                      : os::write_file_atomically(path, *merge_record_, 0600));
    ES_CHECK(stream_.send({.kind = Record::kDone, .data = next.generation}));
    ES_CHECK(stream_.flush());
    return result_;
  }

  RecordStream& stream_;
  const MirrorDirectory& mirror_;
  const layers::RootedDir& root_;
  const MirrorState state_;  // before the pass; changes go to the journal if it is complete
  const os::Cancellation& cancellation_;
  TreeWriter writer_{root_};
  UnexplainedChanges unexplained_{root_, mirror_.path() + "/overwritten"};
  SpaceBudget space_{root_.descriptor()};
  os::WritePacer pacer_;  // of the journal
  os::FileHandle journal_;
  size_t journal_files_ = 0;
  std::vector<Record> logged_;  // all changes, as long as they fit into the log
  size_t logged_bytes_ = 0;
  std::string differing_path_;
  std::optional<std::string> merge_record_;  // not set: the mirror has that of the owner
  SpaceBudget::Need replay_need_;
  bool has_changes_ = false;
  bool is_dirty_ = false;
  ReceivedPass result_;
};

Result<ReceivedPass> receive_from(RecordStream& stream, const MirrorDirectory& mirror,
                                  const os::Cancellation& cancellation, bool is_recovered) {
  ES_TRY(const Hello hello, receive_hello(stream));
  ES_TRY(std::optional<MirrorState> state, mirror.state());
  if (state && os::exists(mirror.data_path())) {
    if (!is_recovered) {
      ES_CHECK(mirror.recover(cancellation));
      ES_TRY(state, mirror.state());
    }
  } else {
    ES_CHECK(mirror.create(hello.origin));
    state = MirrorState{hello.origin};
  }
  if (state->is_complete()) ES_CHECK(check_same_data(state->origin, hello.origin));
  if (!state->is_complete()) ES_CHECK(volumes::check_keeps_owners(mirror.path()));
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(mirror.data_path()));
  return PassReceiver(stream, mirror, root, *state, cancellation).run(hello);
}

}  // namespace

Result<ReceivedPass> receive_pass(int socket, const MirrorDirectory& mirror,
                                  const os::Cancellation& cancellation, bool is_recovered) {
  RecordStream stream(socket, cancellation);
  Result<ReceivedPass> result = receive_from(stream, mirror, cancellation, is_recovered);
  if (result.ok()) return result;
  mirror.drop_unprepared();
  const char* const prefix = result.error().code == Errc::kConflict
                                 ? "the mirror is set aside, because the owner's disk "
                                 : "";
  static_cast<void>(
      stream.send({.kind = Record::kError, .data = prefix + result.error().message}).ok() &&
      stream.flush().ok());
  return result;
}

}  // namespace es::mirrors
