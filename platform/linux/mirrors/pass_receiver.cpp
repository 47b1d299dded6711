#include "platform/linux/mirrors/pass_receiver.h"

#include <fcntl.h>

#include <algorithm>
#include <deque>

#include "core/base/amount.h"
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
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_identity.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/volumes/host_paths.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::mirrors {

namespace {

constexpr uint64_t kMaxCopyAgeNs = hours(24 * 365).ns;

Result<Hello> receive_hello(RecordStream& stream) {
  ES_TRY(const Record record, stream.receive());
  if (record.kind != Record::kHello) return invalid("the pass does not begin with a greeting");
  ES_TRY(Hello hello, wire::decode<Hello>(record.data));
  if (hello.volumes.empty() || hello.volumes.size() > kMaxVolumesPerPass)
    return invalid("the greeting is malformed");
  for (OfferedVolume& offered : hello.volumes) {
    Volume& volume = offered.origin.volume;
    ES_CHECK(check_volume_name(volume.name));
    if (offered.key.size() != crypto::kHashKeyBytes || !volume.options.empty() ||
        wire::encode(offered.origin).size() > kMaxOriginBytes || offered.mirror.empty() ||
        std::ranges::count(hello.volumes, offered.mirror, &OfferedVolume::mirror) > 1)
      return invalid("the greeting is malformed");
    volume.labels.erase(kAnonymousLabel);
    volume.set_aside.reset();
  }
  return hello;
}

Error refusal_for(const MirrorDamage& damage) {
  return damage_error("the mirror is kept, because the owner's disk " + damage.what.description,
                      damage.is_proven);
}

// One mirror during a pass.
struct ReceivingMirror {
  ReceivingMirror(const OfferedVolume& volume, MirrorDirectory place, MirrorState before,
                  layers::RootedDir files)
      : offered(volume),
        directory(std::move(place)),
        state(std::move(before)),
        root(std::move(files)) {}

  const OfferedVolume& offered;
  const MirrorDirectory directory;
  const MirrorState state;  // before the pass; changes go to the journal if it is complete
  const layers::RootedDir root;
  TreeWriter writer{root};
  UnexplainedChanges unexplained{root, directory.path() + "/overwritten"};
  std::string digest = state.digest;
  std::string differing_path;
  std::optional<std::string> merge_record;  // not set: the mirror has that of the owner
};

class PassReceiver {
 public:
  PassReceiver(RecordStream& stream, const MirrorGroup& group, std::deque<ReceivingMirror>& mirrors,
               NodeId sender, const os::Cancellation& cancellation)
      : stream_(stream),
        group_(group),
        mirrors_(mirrors),
        sender_(sender),
        cancellation_(cancellation) {}

  Result<ReceivedPass> run() {
    for (const ReceivingMirror& mirror : mirrors_) ES_CHECK(greet(mirror));
    for (;;) {
      ES_TRY(Record record, stream_.receive());
      if (record.kind == 0) return unavailable("the sender has given up");
      if (record.volume >= mirrors_.size()) return invalid("a record names no volume");
      if (record.kind == Record::kCommit) return commit(record);
      ES_CHECK(handle(mirrors_[record.volume], record));
    }
  }

 private:
  Status greet(const ReceivingMirror& mirror) {
    static const uint64_t incarnation = static_cast<uint64_t>(os::steady_now().ns) | 1;
    MirrorState state = mirror.state;
    state.origin.volume.labels.clear();
    state.origin.volume.record = {};
    state.copied_at = {};
    return stream_.send({.kind = Record::kHello,
                         .target = volumes::merge_record_version(mirror.directory.path()),
                         .type = kRenamesDirectories,
                         .offset = incarnation + os::mount_identity(mirror.root.descriptor()),
                         .data = wire::encode(state)});
  }

  Status handle(ReceivingMirror& mirror, Record& record) {
    switch (record.kind) {
      case Record::kBarrier:
        return sync();
      case Record::kSync:
        ES_CHECK(check_room(mirror, record));
        ES_CHECK(finish_round());
        return stream_.send({.kind = Record::kDone});
      case Record::kDamage:
        ES_CHECK(finish_round());
        return keep_if_damaged(mirror, damage_error(record.data, record.type == 1));
      case Record::kCompare:
        return compare(mirror, record);
      case Record::kSendIndex:
        return record.path.empty() ? send_index(mirror, record.stamp.settled_before)
                                   : send_blocks(mirror, record.path);
      case Record::kOwnerIndex:
        return receive_owner_index(mirror);
      case Record::kMergeRecord:
        return add_to_merge_record(mirror, record.data);
      case Record::kDigest:
        mirror.digest = record.data.substr(0, kMirrorDigestBytes);
        return {};
      default:
        return take(mirror, record);
    }
  }

  // The evidence may be gone at the next pass, so the damage is committed for the whole group.
  Status keep_if_damaged(const ReceivingMirror& damaged, const Status& examined) {
    if (examined.ok() || examined.error().code != Errc::kConflict) return examined;
    std::string description = examined.error().message;
    if (mirrors_.size() > 1) description += " in volume " + damaged.offered.origin.volume.name;
    crypto::OsRandom random;
    const MirrorDamage damage{{sender_, shortened(description, kMaxPassErrorBytes)},
                              is_sound_ && examined.error().reason == Reason::kProvenDamage,
                              VolumeMirrorId::draw(random)};
    std::vector<MirrorState> states;
    for (const ReceivingMirror& mirror : mirrors_) {
      states.push_back(mirror.state);
      if (mirror.state.is_complete()) states.back().damage = damage;
    }
    ES_CHECK(group_.log({}, std::move(states)));
    return refusal_for(damage);
  }

  Status finish_round() {
    for (ReceivingMirror& mirror : mirrors_)
      ES_CHECK(keep_if_damaged(mirror, mirror.unexplained.finish_round()));
    return sync();
  }

  Status compare(ReceivingMirror& mirror, const Record& expected) {
    constexpr size_t kMaxPathBytes = 60;
    if (expected.type == 0)
      return stream_.send(
          {.kind = Record::kDone, .data = std::exchange(mirror.differing_path, {})});
    if (!mirror.differing_path.empty() || matches(mirror.root, mirror.offered.key, expected))
      return {};
    mirror.differing_path = expected.path.empty() ? "." : expected.path.substr(0, kMaxPathBytes);
    is_sound_ = false;
    return {};
  }

  static Status check_room(const ReceivingMirror& mirror, const Record& need) {
    if (need.length == 0 && need.offset == 0) return {};
    const Status room = os::check_room(os::disk_space(mirror.root.descriptor()), need.length,
                                       std::min<uint64_t>(need.offset, INT64_MAX));
    if (room.ok()) return {};
    return prefixed("the copy needs " + human_size(need.length) + " for " +
                        std::to_string(need.offset) + (need.offset == 1 ? " file" : " files") +
                        ", but ",
                    room.error());
  }

  static TreeIndex new_index(const ReceivingMirror& mirror) {
    return TreeIndex::with_key(mirror.offered.key, mirror.directory.path());
  }

  Status send_own(const TreeIndex& index) {
    if (!index.unreadable.empty()) is_sound_ = false;
    return send_entries(index, [this](const Record& one) { return stream_.send(one); });
  }

  // `assumed_before`: see Record::kSendIndex; 0: each file is read.
  Status send_index(const ReceivingMirror& mirror, WallTime assumed_before) {
    TreeIndex index = new_index(mirror);
    TreeDiffer differ(mirror.root, index, nullptr, cancellation_);
    differ.assumes = [&, count = uint64_t{0}, bytes = uint64_t{0}](const Entry& file) mutable {
      return assumed_before.ns != 0 && file.modified_at < assumed_before &&
             index.is_large(++count, bytes += file.size);
    };
    ES_CHECK(differ.run(true));
    return send_own(index);
  }

  Status send_blocks(const ReceivingMirror& mirror, const std::string& path) {
    if (!is_clean_path(path)) return invalid("a request for an index is malformed");
    ES_TRY(const Node node, Node::open(mirror.root, path));
    ES_TRY(const os::FileHandle file, node.reopen(O_RDONLY));
    TreeIndex index = new_index(mirror);
    const RecordSink none;
    DiffRound round{index, none, cancellation_, true};
    Entry entry{{.type = S_IFREG}};
    ES_CHECK(update_content(round, {path, file.get(), entry_of(node.info).size}, entry));
    index.files.put(path, entry);
    return send_own(index);
  }

  Status receive_owner_index(const ReceivingMirror& mirror) {
    const auto& index = result_.owner_indexes[mirror.offered.mirror] =
        std::make_shared<TreeIndex>(new_index(mirror));
    return receive_entries([this] { return stream_.receive(); }, *index);
  }

  static Status add_to_merge_record(ReceivingMirror& mirror, const std::string& part) {
    mirror.merge_record = std::move(mirror.merge_record).value_or("") + part;
    return mirror.merge_record->size() <= layers::kMaxFileListBytes
               ? Status()
               : invalid("the list of merged files is too long");
  }

  Status take(ReceivingMirror& mirror, Record& change) {
    const bool is_complete = mirror.state.is_complete();
    const std::string framed = is_complete ? frame(change) : std::string();
    const bool is_logged = is_complete && journal_files_ == 0 && may_be_logged(change) &&
                           (logged_bytes_ += framed.size()) <= kMaxLoggedPassBytes;
    if (is_logged) logged_.push_back(change);
    ES_CHECK(unpack_change(change));
    const SpaceBudget::Need need = space_.need_of(change);
    result_.written_bytes += framed.size() + change.data.size();
    mirror.digest.clear();
    if (!is_complete) {
      has_unsynced_files_ = true;
      ES_CHECK(space_.take(need));
      ES_CHECK(mirror.writer.apply(change));
      return mirror.writer.refused_attribute();
    }
    if (change.is_unexplained)
      ES_CHECK(keep_if_damaged(mirror, mirror.unexplained.examine(change, cancellation_)));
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

  Status add_to_journal(const std::string& framed) {
    ES_CHECK(space_.take({framed.size(), journal_ ? 0u : 2u}));
    if (!journal_) {
      if (++journal_files_ > kMaxJournalFiles) return invalid("the pass has too many rounds");
      ES_CHECK(os::make_directories(group_.pending_path(), 0700));
      ES_TRY(journal_, os::create_file(group_.pending_path() + "/" + std::to_string(journal_files_),
                                       {}, 0600));
    }
    return pacer_.write(journal_.get(), framed).ok() ? Status()
                                                     : os::os_error("cannot write a journal");
  }

  Status sync() {
    const os::FileHandle journal = std::exchange(journal_, {});
    pacer_ = {};  // It keeps the file open, and FUSE cannot remove an open file.
    if ((journal && fsync(journal.get()) != 0) ||
        (std::exchange(has_unsynced_files_, false) &&
         !os::sync_file_system(mirrors_.front().root.descriptor())))
      return os::os_error("cannot sync " + mirrors_.front().directory.path());
    return {};
  }

  // Writes nothing if only the time of the copy is new.
  Status write_commit(const std::string& generation, Stamp stamp) {
    std::vector<MirrorState> states;
    bool has_changed = false;
    for (const ReceivingMirror& mirror : mirrors_) {
      const MirrorState& old = mirror.state;
      states.push_back(
          {mirror.offered.origin, generation, result_.copied_at, stamp, mirror.digest});
      has_changed = has_changed || old.generation != generation || old.stamp != stamp ||
                    old.origin != mirror.offered.origin || old.digest != mirror.digest;
      stamp.number = 0;
    }
    if (!has_changed) return {};
    ES_CHECK(space_.take({replay_need_.bytes + logged_bytes_, replay_need_.files + 1}));
    if (journal_files_ == 0) return group_.log(std::move(logged_), std::move(states));
    ES_CHECK(group_.commit(std::move(states)));
    return group_.apply_journal(cancellation_);
  }

  Result<ReceivedPass> commit(const Record& request) {
    result_.copied_at =
        CopyTime::ago({static_cast<int64_t>(std::min(request.length, kMaxCopyAgeNs))});
    std::string generation = mirrors_.front().state.generation;
    const bool has_new_member = std::ranges::any_of(mirrors_, [&](const ReceivingMirror& mirror) {
      return !mirror.state.is_complete() || mirror.state.generation != generation;
    });
    // What an earlier pass has written to an incomplete mirror may not be on the disk yet.
    if (has_new_member) has_unsynced_files_ = true;
    ES_CHECK(finish_round());
    if (has_new_member || !logged_.empty() || journal_files_ > 0)
      generation = MirrorState::new_generation();
    ES_CHECK(write_commit(generation, request.stamp));
    // A mirror that has just become complete must not depend on the log of another for that.
    if (has_new_member) ES_CHECK(group_.recover(cancellation_));
    for (const ReceivingMirror& mirror : mirrors_) {
      if (!mirror.merge_record) continue;
      const std::string path = mirror.directory.path() + volumes::kMergeRecordFile;
      ES_CHECK(mirror.merge_record->empty()
                   ? os::remove_file(path)
                   : os::write_file_atomically(path, *mirror.merge_record, 0600));
    }
    ES_CHECK(stream_.send({.kind = Record::kDone, .data = generation}));
    ES_CHECK(stream_.flush());
    return result_;
  }

  RecordStream& stream_;
  const MirrorGroup& group_;
  std::deque<ReceivingMirror>& mirrors_;  // by Record::volume
  const NodeId sender_;
  const os::Cancellation& cancellation_;
  SpaceBudget space_{mirrors_.front().root.descriptor()};
  os::WritePacer pacer_;  // of the journal
  os::FileHandle journal_;
  size_t journal_files_ = 0;
  std::vector<Record> logged_;  // all changes, as long as they fit into the log
  size_t logged_bytes_ = 0;
  SpaceBudget::Need replay_need_;
  bool has_unsynced_files_ = false;
  bool is_sound_ = true;  // this pass has found no fault in the mirrors
  ReceivedPass result_;
};

Result<ReceivedPass> receive_from(RecordStream& stream, NodeId sender, const OpenGroup& open,
                                  const std::function<void()>& created,
                                  const os::Cancellation& cancellation) {
  ES_TRY(const Hello hello, receive_hello(stream));
  MirrorIds ids;
  for (const OfferedVolume& offered : hello.volumes) ids.push_back(offered.mirror);
  ES_TRY(const MirrorGroup group, open(ids));
  ES_TRY(MirrorStates states, group.states());
  for (const auto& [id, state] : states) {
    if (state.damage && state.is_complete()) return refusal_for(*state.damage);
  }
  std::deque<ReceivingMirror> mirrors;
  bool has_created = false;
  for (const OfferedVolume& offered : hello.volumes) {
    const MirrorDirectory directory = group.directory_of(offered.mirror);
    if (!states.contains(offered.mirror) || !os::exists(directory.data_path())) {
      ES_CHECK(group.recover(cancellation));
      ES_CHECK(directory.create(offered.origin));
      states[offered.mirror] = {offered.origin};
      has_created = true;
    }
    const MirrorState& state = states.at(offered.mirror);
    if (!state.is_complete()) ES_CHECK(volumes::check_keeps_owners(directory.path()));
    ES_TRY(layers::RootedDir root, layers::RootedDir::open(directory.data_path()));
    mirrors.emplace_back(offered, directory, state, std::move(root));
  }
  if (has_created) created();
  Result<ReceivedPass> result = PassReceiver(stream, group, mirrors, sender, cancellation).run();
  if (!result.ok()) static_cast<void>(os::remove_tree(group.pending_path()).ok());
  return result;
}

}  // namespace

Result<ReceivedPass> receive_pass(int socket, NodeId sender, const OpenGroup& open,
                                  const std::function<void()>& created,
                                  const os::Cancellation& cancellation) {
  RecordStream stream(socket, cancellation);
  Result<ReceivedPass> result = receive_from(stream, sender, open, created, cancellation);
  if (result.ok()) return result;
  const Record error{.kind = Record::kError,
                     .type = static_cast<uint32_t>(result.error().code),
                     .offset = static_cast<uint64_t>(result.error().reason),
                     .data = result.error().message};
  static_cast<void>(stream.send(error).ok() && stream.flush().ok());
  return result;
}

}  // namespace es::mirrors
