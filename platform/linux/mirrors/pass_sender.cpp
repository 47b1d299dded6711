#include "platform/linux/mirrors/pass_sender.h"

#include <deque>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/wire/codec.h"
#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/comparison.h"
#include "platform/linux/mirrors/damage.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/index_transfer.h"
#include "platform/linux/mirrors/record_stream.h"
#include "platform/linux/mirrors/tree_digest.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_identity.h"
#include "platform/linux/volumes/volume_store.h"

namespace es::mirrors {

namespace {

constexpr size_t kMaxReasonBytes = 400;
constexpr size_t kMaxGenerationBytes = 64;
// This much of a last round waits in memory until the tasks run again.
constexpr size_t kMaxHeldBytes = 4 << 20;
// After a restart, a file that was modified within this time before the last pass is compared first.
constexpr Duration kRecentChangeTime = hours(1);
// Beside a large volume: the paths of the older files that were open for writing, each with a zero byte.
constexpr const char* kOpenPathsFile = "/open-files";
constexpr size_t kMaxOpenPathsBytes = 8 << 20;

Error malformed_reply() { return corrupt("the receiving node has sent a malformed reply"); }

// The stream that the volumes of a pass share.
class SenderStream {
 public:
  SenderStream(int socket, const os::Cancellation& cancellation) : stream_(socket, cancellation) {}

  Status send(const Record& record) { return explained(stream_.send(record)); }

  Status send_change(Record change, bool is_last_round) {
    held_bytes_ += change.data.size() + change.path.size() + sizeof change;
    held_.push_back(std::move(change));
    return is_last_round && held_bytes_ <= kMaxHeldBytes ? Status() : send_held();
  }

  Status send_held() {
    held_bytes_ = 0;
    for (Record& record : std::exchange(held_, {})) {
      compressor_.compress(record);
      ES_CHECK(send(record));
    }
    return {};
  }

  Result<Record> receive() {
    ES_CHECK(explained(stream_.flush()));
    return receive_next();
  }

  // Returns the data of the kDone that answers the request.
  Result<std::string> ask(const Record& request) {
    ES_CHECK(send(request));
    ES_TRY(Record reply, receive());
    if (reply.kind != Record::kDone || reply.data.size() > kMaxGenerationBytes)
      return malformed_reply();
    return std::move(reply.data);
  }

  uint64_t sent_bytes() const { return stream_.sent_bytes(); }

 private:
  Result<Record> receive_next() {
    ES_TRY(Record record, stream_.receive());
    if (record.kind == 0) return unavailable("the connection was lost");
    if (record.kind != Record::kError) return record;
    std::string text = record.data.substr(0, kMaxReasonBytes);
    std::ranges::replace_if(text, [](char one) { return one < ' ' || one > '~'; }, '?');
    Error error = conflict("on the receiving node, " + text);
    if (record.type == static_cast<uint32_t>(Errc::kUnavailable)) error.code = Errc::kUnavailable;
    for (const Reason reason : {Reason::kMirrorIsSound, Reason::kProvenDamage}) {
      if (record.offset == static_cast<uint64_t>(reason)) error.reason = reason;
    }
    return error;
  }

  // A receiver says why before it closes the connection.
  Status explained(Status sent) {
    if (sent.ok() || sent.error().code != Errc::kUnavailable) return sent;
    const Result<Record> last = receive_next();
    return last.ok() ? sent : last.error();
  }

  RecordStream stream_;
  Compressor compressor_;
  std::vector<Record> held_;
  size_t held_bytes_ = 0;
};

// Sends one volume of a pass. Its functions are called in their order here.
class VolumeSender {
 public:
  VolumeSender(SenderStream& stream, uint32_t number, const PassSource& source,
               const os::Cancellation& cancellation)
      : stream_(stream),
        number_(number),
        source_(source),
        index_(source.index),
        cancellation_(cancellation) {}

  Result<OfferedVolume> offer() {
    ES_TRY(origin_, source_.origin());
    ES_TRY(root_, layers::RootedDir::open(source_.data_path));
    // A disk that has been away is like one after a power cut: it may have kept a write and lost its time.
    const uint64_t mount = os::mount_identity(root_->descriptor());
    if (index_.mount && (mount == 0 || index_.mount != mount)) {
      index_.start_anew();
      index_.remarks.emplace_back("its disk was mounted again");
    }
    index_.mount = mount;
    index_.spill->set_directory(source_.data_path + "/..");
    // A move gives the original up, and an export or a backup may be the last copy.
    if (source_.is_move || source_.sends_index) index_.wanted_walk = WantedWalk::kIfReadable;
    if (wire::encode(origin_).size() > kMaxOriginBytes)
      return over_limit("its labels are too large");
    return OfferedVolume{source_.mirror, origin_, index_.key};
  }

  Status receive_greeting() {
    ES_TRY(greeting_, stream_.receive());
    Result<MirrorState> state = wire::decode<MirrorState>(greeting_.data);
    if (greeting_.kind != Record::kHello || !state.ok()) return malformed_reply();
    mirror_ = *std::move(state);
    if (!is_complete() || mirror_.origin.volume.created_at != origin_.volume.created_at)
      mirror_.stamp = {};
    if (has_new_directory() && !must_be_copy()) mirror_.stamp.settled_before = {};
    return {};
  }

  // Makes the index that of the mirror, and returns the differ for the rounds. `settled_before` is as
  // in Stamp. `has_gone_back`: the group has an older stamp than its node had confirmed.
  Result<TreeDiffer*> begin(WallTime settled_before, bool has_gone_back) {
    ES_CHECK(index_.spill->status());
    if (is_complete() && mirror_.generation == index_.generation &&
        !(source_.is_move && index_.files.has_assumed())) {
      ES_CHECK(compare());
    } else {
      if (is_complete() && has_gone_back)
        index_.mirror_fault = "the mirror's disk had lost writes that it had confirmed";
      ES_CHECK(receive_index(mirror_.stamp.has_checked_watch ? settled_before : WallTime()));
    }
    index_.receiver = greeting_.offset;
    if (has_stamp() && volumes::read_stamp(source_.directory) < mirror_.stamp.number)
      return report_damage(disk_fault_text(DiskFault::kLostWrites));
    if (has_stamp()) ES_CHECK(send_merge_record());
    if (is_complete()) before_.emplace(index_.generation, index_.files);
    const auto sink = [this](Record change) {
      return stream_.send_change(addressed(std::move(change)), differ_->is_last());
    };
    differ_.emplace(*root_, index_, sink, cancellation_, source_.settling_delay);
    differ_->renames_directories = greeting_.type == kRenamesDirectories;
    differ_->check_scan = [this, is_first = true](const Scan& scan) mutable {
      // Once the events have missed a change, a move relies on them no more.
      if (source_.is_move && !index_.missed_path.empty())
        index_.wanted_walk = WantedWalk::kIfReadable;
      return std::exchange(is_first, false) && is_complete() ? check_first_scan(scan) : Status();
    };
    differ_->fetch_blocks = [this](const std::string& path) { return fetch_blocks(path); };
    return &*differ_;
  }

  // Call this after the last round.
  Status finish(Instant copied_at) {
    sent_.copied_at = copied_at;
    ES_TRY(const Origin now, source_.origin());
    if (now.data_born_at != origin_.data_born_at)
      return conflict("the directory of the volume was replaced during the copy");
    if (os::mount_identity(source_.data_path) != index_.mount)
      return unavailable("the disk of the volume was mounted again during the copy");
    if (index_.generation.empty() || mirror_.digest.empty())
      ES_CHECK(send({.kind = Record::kDigest, .data = tree_digest(index_)}));
    ES_CHECK(index_.spill->status());
    if (has_stamp()) note_open_paths();
    if (!source_.sends_index) return {};
    ES_CHECK(send({.kind = Record::kOwnerIndex}));
    return send_entries(index_, [this](const Record& one) { return send(one); });
  }

  void set_committed(const std::string& generation, const Stamp& stamp) {
    index_.generation = generation;
    index_.stamp = stamp.number;
    has_committed_ = true;
  }

  // Call this last, also after an error.
  SentPass end() {
    if (!has_committed_ && before_) {
      std::tie(index_.generation, index_.files) = std::move(*before_);
      index_.needs_walk = true;
    }
    if (is_index_wrong_ || !index_.spill->status().ok()) index_.generation.clear();
    sent_.full_read_reason = index_.tracker->end_pass(has_committed_);
    sent_.sent_bytes = stream_.sent_bytes();
    Comparison& comparison = index_.comparison;
    if (has_committed_ && !index_.missed_path.empty())
      comparison.missed_path = std::exchange(index_.missed_path, {});
    if (has_committed_ && std::exchange(comparison.has_ended, false)) {
      sent_.difference = std::exchange(index_.mirror_fault, {});
      if (sent_.difference->empty() && !comparison.missed_path.empty())
        sent_.difference = missed_event_text(comparison.missed_path);
      sent_.is_of_owner = !index_.unreadable.empty();
      if (sent_.is_of_owner)
        sent_.difference =
            "cannot read \"" + shortened(std::exchange(index_.unreadable, {})) + "\"";
    }
    return sent_;
  }

  const PassSource& source() const { return source_; }
  // The state before this pass, with only as much of its stamp as applies to the volume.
  const MirrorState& mirror() const { return mirror_; }
  bool is_complete() const { return mirror_.is_complete(); }
  bool has_stamp() const { return !source_.directory.empty(); }
  bool has_new_directory() const { return mirror_.origin.data_born_at != origin_.data_born_at; }

 private:
  // Returns true if the directory is new, and neither a restore nor a new owner explains that.
  bool must_be_copy() const {
    const Origin& old = mirror_.origin;
    if (!has_new_directory() || old.data_born_at.ns == 0 || origin_.data_born_at.ns == 0)
      return false;
    return !origin_.is_restored && old.node == origin_.node &&
           old.volume.created_at == origin_.volume.created_at;
  }

  Status check_first_scan(const Scan& scan) {
    const BootDirectories* const at_boot = source_.at_boot.get();
    const bool is_on_new_disk = mirror_.origin.store_born_at != origin_.store_born_at;
    if (must_be_copy() && !is_copy_of_mirrored(index_, scan, at_boot, is_on_new_disk))
      return report_damage("shows that the directory of the data was replaced");
    const std::string lost = find_lost_files(*root_, index_, scan, at_boot);
    return lost.empty() ? Status() : report_damage(lost, index_.mirror_fault.empty());
  }

  // The record is read before the files, so it is never newer than they are.
  Status send_merge_record() {
    if (greeting_.target == volumes::merge_record_version(source_.directory)) return {};
    const std::string text =
        os::read_file(source_.directory + volumes::kMergeRecordFile, layers::kMaxFileListBytes)
            .value_or("");
    for (size_t at = 0; at <= text.size(); at += kMaxWriteBytes)
      ES_CHECK(send({.kind = Record::kMergeRecord, .data = text.substr(at, kMaxWriteBytes)}));
    return {};
  }

  // The receiver answers with an error, and keeps the mirrors as they are.
  Error report_damage(const std::string& damage, bool is_proven = false) {
    if (!index_.spill->status().ok()) return index_.spill->status().error();  // it proves nothing
    const auto reply = stream_.ask(
        addressed({.kind = Record::kDamage, .type = is_proven ? 1u : 0u, .data = damage}));
    return reply.ok() ? malformed_reply() : reply.error();
  }

  Record addressed(Record record) const {
    record.volume = number_;
    return record;
  }
  Status send(Record record) { return stream_.send(addressed(std::move(record))); }

  // A mirror is compared after its node has started, because e2fsck may have changed it. It is
  // repaired only at the end, when all of the owner's data has been checked.
  Status compare() {
    Comparison& state = index_.comparison;
    const Instant now = os::steady_now();
    if (source_.comparison_time == Duration()) return {};
    if (state.number != source_.comparison || now >= state.due ||
        index_.receiver != greeting_.offset) {
      // That of a large volume may take longer than the interval, and must still reach its end.
      const bool is_requested =
          state.number != source_.comparison || index_.receiver != greeting_.offset;
      state = {now + kComparisonInterval, source_.comparison,
               is_requested ? ComparisonCursor() : state.cursor.value_or(ComparisonCursor())};
      index_.wanted_walk = WantedWalk::kAlways;  // a file that the card has lost has no event
    }
    if (!state.cursor) return {};
    const ComparedMirror mirror{
        [this](const Record& record) { return send(record); },
        [this] { return stream_.ask(addressed({.kind = Record::kCompare})); },
        [this](const std::string& path) { return fetch_blocks(path); }};
    const ComparisonCursor begun_at = *state.cursor;
    const Result<std::string> damage =
        compare_part(*root_, index_, mirror, now + source_.comparison_time, cancellation_);
    if (!damage.ok()) {
      state.cursor = begun_at;  // the mirror has not answered for all that the cursor has passed
      return damage.error();
    }
    if (!damage->empty()) return report_damage(*damage);
    state.has_ended = !state.cursor;
    if (state.cursor || index_.mirror_fault.empty()) return {};
    return receive_index({});
  }

  // Both nodes then read everything, which is a comparison, too. For a large volume, that takes hours. So
  // the files that a power cut cannot have caught in a write wait for a comparison beside the passes.
  Status receive_index(WallTime settled_before) {
    index_.clear_files();
    Result<std::string> open_paths = has_stamp() ? read_open_paths() : not_found("");
    Record request{.kind = Record::kSendIndex};
    if (open_paths.ok() && !source_.is_move && is_complete() && settled_before.ns > 0)
      request.stamp.settled_before = settled_before + Duration{-kRecentChangeTime.ns};
    ES_CHECK(send(request));
    ES_CHECK(receive_entries([this] { return stream_.receive(); }, index_));
    const std::string listed = std::move(open_paths).value_or("");
    for (const std::string_view path : split_nonempty(listed, '\0'))
      index_.open_paths.emplace(path);
    index_.generation = mirror_.generation;
    index_.settled_before = settled_before;
    index_.has_new_ctimes = must_be_copy();
    index_.comparison = {os::steady_now() + kComparisonInterval, source_.comparison};
    if (index_.files.has_assumed()) index_.comparison.cursor.emplace();
    index_.comparison.has_ended = !index_.comparison.cursor;
    return {};
  }

  Status fetch_blocks(const std::string& path) {
    ES_CHECK(send({.kind = Record::kSendIndex, .path = path}));
    Status received = receive_blocks([this] { return stream_.receive(); }, path, index_);
    // The mirror may have lost the file, which only its whole index can say.
    is_index_wrong_ = !received.ok() && received.error().code == Errc::kConflict;
    return received;
  }

  Result<std::string> read_open_paths() const {
    return os::read_file(source_.directory + kOpenPathsFile, kMaxOpenPathsBytes);
  }

  // The file is written only if it lacks a path. Without it, all files are compared first.
  void note_open_paths() const {
    const std::string path = source_.directory + kOpenPathsFile;
    const Result<std::string> stored = read_open_paths();
    std::set<std::string_view> known;
    if (stored.ok())
      std::ranges::copy(split_nonempty(*stored, '\0'), std::inserter(known, known.end()));
    std::string text;
    bool is_current = stored.ok();
    for (const std::string& open : index_.open_paths) {
      const std::optional<Entry> entry = index_.files.find(open);
      if (!entry || entry->modified_at + kRecentChangeTime / 2 > index_.files.latest_change())
        continue;
      text += open + '\0';
      is_current = is_current && known.contains(open);
    }
    if (!index_.events || (!is_current && !os::write_file_atomically(path, text, 0600).ok()))
      static_cast<void>(!stored.ok() || os::remove_file(path).ok());
  }

  SenderStream& stream_;
  const uint32_t number_;  // see Record::volume
  const PassSource& source_;
  TreeIndex& index_;
  const os::Cancellation& cancellation_;
  Origin origin_;
  std::optional<layers::RootedDir> root_;
  Record greeting_;  // of the receiver
  MirrorState mirror_;
  std::optional<TreeDiffer> differ_;
  // The generation and the files before the first round, if the mirror is complete.
  std::optional<std::pair<std::string, IndexedFiles>> before_;
  SentPass sent_;
  bool has_committed_ = false;
  bool is_index_wrong_ = false;
};

// Returns true if the stamp beside the first volume is that of the mirror of `member`, too.
bool shares_stamp(const VolumeSender& member, const VolumeSender& first) {
  return first.has_stamp() && first.mirror().stamp.number != 0 &&
         member.mirror().stamp.settled_before.ns != 0 &&
         member.mirror().generation == first.mirror().generation;
}

// Returns Stamp::settled_before for the mirror of `member`. This disk may have noted a later time.
WallTime settled_before_of(const VolumeSender& member, const VolumeSender& first) {
  WallTime noted;
  if (!shares_stamp(member, first) ||
      volumes::read_stamp(first.source().directory, &noted) != first.mirror().stamp.number)
    noted = {};
  return std::max(noted, member.mirror().stamp.settled_before);
}

// Returns the stamp for the commit. The mirrors get only one that this disk has confirmed.
Stamp advance_stamp(const std::deque<VolumeSender>& senders) {
  const VolumeSender& first = senders.front();
  const std::string& directory = first.source().directory;
  Stamp old = first.mirror().stamp;
  std::vector<const IndexedFiles*> files;
  bool is_unchanged = true;
  for (const VolumeSender& member : senders) {
    const PassSource& source = member.source();
    files.push_back(&source.index.files);
    old.settled_before = std::min(old.settled_before, member.mirror().stamp.settled_before);
    is_unchanged = is_unchanged && !source.index.generation.empty() &&
                   !member.has_new_directory() && shares_stamp(member, first);
    // The next daemon scans only the volumes with a stamp at its start, so the others get one once.
    if (&member != &first && volumes::read_stamp(source.directory) == 0)
      static_cast<void>(volumes::write_stamp(source.directory, 1).ok());
  }
  const Stamp next{volumes::read_stamp(directory) + 1, settled_time_of(files)};
  if (is_unchanged && next.settled_before <= settled_before_of(first, first)) return old;
  // That files have come to rest is noted only here, so a pass without changes leaves the mirrors alone.
  if (is_unchanged && next.number == old.number + 1) {
    static_cast<void>(volumes::write_stamp(directory, old.number, next.settled_before).ok());
    return old;
  }
  old.settled_before = std::min(old.settled_before, next.settled_before);
  return volumes::write_stamp(directory, next.number).ok() ? next : old;
}

// A first copy that cannot fit ends before it has written anything.
Status check_room(SenderStream& stream, const std::vector<TreeDiffer*>& differs) {
  Record request{.kind = Record::kSync};
  for (TreeDiffer* differ : differs) {
    ES_TRY(const Scan* const scan, differ->prepare());
    request.length += scan->new_bytes;
    request.offset += scan->new_files;
  }
  ES_CHECK(stream.ask(request));
  return {};
}

Status send_group(SenderStream& stream, std::deque<VolumeSender>& senders, Writers& writers) {
  Hello hello;
  for (VolumeSender& member : senders) {
    ES_TRY(hello.volumes.emplace_back(), member.offer());
  }
  ES_CHECK(stream.send({.kind = Record::kHello, .data = wire::encode(hello)}));
  for (VolumeSender& member : senders) ES_CHECK(member.receive_greeting());
  const VolumeSender& first = senders.front();
  const uint64_t mirrored_stamp = first.mirror().stamp.number;
  const bool has_gone_back = mirrored_stamp != 0 && mirrored_stamp < first.source().index.stamp;
  std::vector<TreeDiffer*> differs;
  for (VolumeSender& member : senders) {
    ES_TRY(differs.emplace_back(), member.begin(settled_before_of(member, first), has_gone_back));
  }
  const auto sync = [&]() -> Status {
    ES_CHECK(stream.ask({.kind = Record::kSync}));
    return {};
  };
  const bool is_complete = std::ranges::all_of(senders, &VolumeSender::is_complete);
  if (!is_complete) ES_CHECK(check_room(stream, differs));
  ES_TRY(const Instant copied_at, run_rounds(differs, sync, is_complete, writers));
  ES_CHECK(stream.send_held());
  for (VolumeSender& member : senders) ES_CHECK(member.finish(copied_at));
  Stamp stamp = first.has_stamp() ? advance_stamp(senders) : Stamp();
  stamp.has_checked_watch = first.has_stamp();
  const auto age_ns = static_cast<uint64_t>((os::steady_now() - copied_at).ns);
  ES_TRY(const std::string generation,
         stream.ask({.kind = Record::kCommit, .length = age_ns, .stamp = stamp}));
  for (VolumeSender& member : senders) member.set_committed(generation, stamp);
  return {};
}

}  // namespace

Result<std::vector<SentPass>> send_pass(int socket, const std::vector<PassSource>& sources,
                                        Writers& writers, const os::Cancellation& cancellation) {
  SenderStream stream(socket, cancellation);
  std::deque<VolumeSender> senders;
  for (const PassSource& source : sources)
    senders.emplace_back(stream, static_cast<uint32_t>(senders.size()), source, cancellation);
  const Status status = send_group(stream, senders, writers);
  std::vector<SentPass> sent;
  for (VolumeSender& member : senders) sent.push_back(member.end());
  ES_CHECK(status);
  return sent;
}

}  // namespace es::mirrors
