#include "platform/linux/mirrors/pass_sender.h"

#include <cstring>

#include <deque>
#include "core/base/utf8.h"
#include "core/wire/codec.h"
#include "platform/linux/mirrors/comparison.h"
#include "platform/linux/mirrors/damage.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/index_transfer.h"
#include "platform/linux/mirrors/record_stream.h"
#include "platform/linux/os/file.h"
#include "platform/linux/volumes/volume_store.h"

namespace es::mirrors {

namespace {

constexpr size_t kMaxReasonBytes = 400;
constexpr size_t kMaxGenerationBytes = 64;
// This much of a last round waits in memory until the tasks run again.
constexpr size_t kMaxHeldBytes = 4 << 20;

Error malformed_reply() { return corrupt("the receiving node has sent a malformed reply"); }

// Sends one volume of a pass.
class PassSender {
 public:
  PassSender(const PassSource& source, const os::Cancellation& cancellation)
      : stream_(source.socket, cancellation),
        source_(source),
        index_(source.index),
        cancellation_(cancellation) {}

  // Makes the index that of the mirror, and returns the differ for the rounds.
  Result<TreeDiffer*> begin() {
    ES_TRY(origin_, source_.origin());
    ES_TRY(root_, layers::RootedDir::open(source_.data_path));
    const std::string hello = wire::encode(Hello{origin_, index_.key, index_.generation});
    if (hello.size() > kMaxHelloBytes) return over_limit("its labels are too large");
    ES_TRY(greeting_, ask({.kind = Record::kHello, .data = hello}));
    const uint64_t own = has_stamp() ? volumes::read_stamp(source_.directory, &settled_before_) : 0;
    if (own != greeting_.stamp.number || greeting_.stamp.settled_before.ns == 0)
      settled_before_ = {};
    settled_before_ = std::max(settled_before_, greeting_.stamp.settled_before);
    if (is_complete() && greeting_.data == index_.generation) {
      ES_CHECK(compare());
    } else {
      if (is_complete() && greeting_.stamp.number < index_.stamp)
        index_.mirror_fault = "the mirror's disk had lost writes that it had confirmed";
      ES_CHECK(receive_index(settled_before_));
    }
    index_.receiver = greeting_.offset;
    if (has_stamp() && own < greeting_.stamp.number)
      return report_damage(disk_fault_text(DiskFault::kLostWrites));
    if (has_stamp()) ES_CHECK(send_merge_record());
    if (is_complete()) before_.emplace(index_.generation, index_.entries);
    const auto sink = [this](Record record) -> Status {
      held_bytes_ += record.data.size() + record.path.size() + sizeof record;
      held_.push_back(std::move(record));
      return differ_->is_last() && held_bytes_ <= kMaxHeldBytes ? Status() : send_held();
    };
    differ_.emplace(*root_, index_, sink, cancellation_, source_.settling_delay);
    differ_->check_scan = [this, is_first = true](const Entries& found) mutable -> Status {
      if (!std::exchange(is_first, false) || !is_complete()) return {};
      const std::string lost = find_lost_files(*root_, index_, found, source_.at_boot.get());
      return lost.empty() ? Status() : report_damage(lost);
    };
    return &*differ_;
  }

  bool is_complete() const { return !greeting_.data.empty(); }
  // Returns true if the commit replaces one complete copy with another.
  bool replaces_data() const { return is_complete() && index_.generation.empty(); }
  VolumeMirrorId mirror() const { return source_.mirror; }

  Result<Record> sync() { return ask({.kind = Record::kSync}); }

  // Call this after the last round.
  Status finish(Instant copied_at) {
    sent_.copied_at = copied_at;
    ES_CHECK(send_held());
    ES_TRY(const Origin now, source_.origin());
    if (now.data_born_at != origin_.data_born_at)
      return conflict("the directory of the volume was replaced during the copy");
    if (has_stamp()) advance_stamp();
    if (!source_.sends_index) return {};
    ES_CHECK(send({.kind = Record::kOwnerIndex}));
    return send_entries(index_.entries, [this](const Record& one) { return send(one); });
  }

  // `request`: a kPrepare or a kCommit.
  Status commit(Record request) {
    request.length = static_cast<uint64_t>((os::steady_now() - sent_.copied_at).ns);
    request.stamp = stamp_;
    ES_TRY(const Record reply, ask(request));
    if (request.kind != Record::kCommit) return {};
    index_.generation = reply.data;
    index_.stamp = stamp_.number;
    has_committed_ = true;
    return {};
  }

  // Call this last, also after an error.
  SentPass end() {
    if (!has_committed_ && before_)
      std::tie(index_.generation, index_.entries) = std::move(*before_);
    sent_.full_read_reason = index_.tracker->end_pass(has_committed_);
    sent_.sent_bytes = stream_.sent_bytes();
    if (has_committed_ && std::exchange(index_.comparison.has_ended, false)) {
      sent_.difference = std::exchange(index_.mirror_fault, {});
      sent_.is_of_owner = !index_.unreadable.empty();
      if (sent_.is_of_owner)
        sent_.difference =
            "cannot read \"" + shortened(std::exchange(index_.unreadable, {})) + "\"";
    }
    return sent_;
  }

 private:
  bool has_stamp() const { return !source_.directory.empty(); }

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

  // The mirror gets only a stamp that this disk has confirmed.
  void advance_stamp() {
    const Stamp next{volumes::read_stamp(source_.directory) + 1, settled_time_of(index_.entries)};
    stamp_ = greeting_.stamp;
    if (!index_.generation.empty() && next.settled_before <= settled_before_) return;
    // That files have come to rest is noted only here, so a pass without changes leaves the mirror alone.
    if (!index_.generation.empty() && next.number == stamp_.number + 1 &&
        stamp_.settled_before.ns != 0)
      return static_cast<void>(
          volumes::write_stamp(source_.directory, stamp_.number, next.settled_before));
    stamp_.settled_before = std::min(stamp_.settled_before, next.settled_before);
    if (volumes::write_stamp(source_.directory, next.number).ok()) stamp_ = next;
  }

  // The receiver answers with an error, and sets the mirror aside.
  Error report_damage(const std::string& damage) {
    const Result<Record> reply = ask({.kind = Record::kDamage, .data = damage});
    return reply.ok() ? malformed_reply() : reply.error();
  }

  Status send(const Record& record) { return explained(stream_.send(record)); }

  Status send_held() {
    held_bytes_ = 0;
    for (Record& record : std::exchange(held_, {})) {
      compress(record);
      ES_CHECK(send(record));
    }
    return {};
  }

  // A mirror is compared after its node has started, because e2fsck may have changed it. It is
  // repaired only at the end, when all of the owner's data has been checked.
  Status compare() {
    Comparison& state = index_.comparison;
    const Instant now = os::steady_now();
    if (source_.comparison_time == Duration()) return {};
    if (state.number != source_.comparison || now >= state.due ||
        index_.receiver != greeting_.offset)
      state = {now + kComparisonInterval, source_.comparison, ComparisonCursor()};
    if (!state.cursor) return {};
    const ComparedMirror mirror{[this](const Record& record) { return send(record); },
                                [this]() -> Result<std::string> {
                                  ES_TRY(Record reply, ask({.kind = Record::kCompare}));
                                  return std::move(reply.data);
                                }};
    ES_TRY(const std::string damage,
           compare_part(*root_, index_, mirror, now + source_.comparison_time, cancellation_));
    if (!damage.empty()) return report_damage(damage);
    state.has_ended = !state.cursor;
    if (state.cursor || index_.mirror_fault.empty()) return {};
    ES_CHECK(send({.kind = Record::kSendIndex}));
    return receive_index({});
  }

  Result<Record> receive() {
    ES_TRY(Record record, stream_.receive());
    if (record.kind == 0) return unavailable("the connection was lost");
    if (record.kind != Record::kError) return record;
    std::string reason = record.data.substr(0, kMaxReasonBytes);
    std::ranges::replace_if(reason, [](char one) { return one < ' ' || one > '~'; }, '?');
    return conflict("on the receiving node, " + reason);
  }

  // A receiver says why before it closes the connection.
  Status explained(Status sent) {
    if (sent.ok() || sent.error().code != Errc::kUnavailable) return sent;
    const Result<Record> last = receive();
    return last.ok() ? sent : last.error();
  }

  Result<Record> ask(const Record& request) {
    ES_CHECK(send(request));
    ES_CHECK(explained(stream_.flush()));
    ES_TRY(const Record reply, receive());
    if (reply.kind != (request.kind == Record::kHello ? Record::kHello : Record::kDone) ||
        reply.data.size() > kMaxGenerationBytes)
      return malformed_reply();
    return reply;
  }

  // Both nodes then read everything, which is a comparison, too.
  Status receive_index(WallTime settled_before) {
    index_.generation.clear();
    index_.entries.clear();
    ES_TRY(index_.entries, receive_entries([this] { return receive(); }));
    index_.generation = greeting_.data;
    index_.settled_before = settled_before;
    index_.comparison = {os::steady_now() + kComparisonInterval, source_.comparison, {}, true};
    return {};
  }

  RecordStream stream_;
  const PassSource& source_;
  TreeIndex& index_;
  const os::Cancellation& cancellation_;
  Origin origin_;
  std::optional<layers::RootedDir> root_;
  Record greeting_;  // of the receiver
  std::optional<TreeDiffer> differ_;
  // The generation and the entries before the first round, if the mirror is complete.
  std::optional<std::pair<std::string, Entries>> before_;
  std::vector<Record> held_;
  size_t held_bytes_ = 0;
  Stamp stamp_;
  WallTime settled_before_;  // for the mirror as it was before this pass
  SentPass sent_;
  bool has_committed_ = false;
};

// A mirror without changes fits both instants, and an incomplete one is never promoted. So a
// transaction is needed only if several others change.
Status commit_together(std::deque<PassSender>& senders) {
  std::vector<PassSender*> changed;
  std::vector<PassSender*> others;
  for (PassSender& one : senders) (one.replaces_data() ? changed : others).push_back(&one);
  const std::string transaction = MirrorState::new_generation();
  for (size_t i = 0; changed.size() > 1 && i < changed.size(); ++i)
    ES_CHECK(changed[i]->commit(
        {.kind = Record::kPrepare, .path = changed[0]->mirror().to_string(), .data = transaction}));
  changed.insert(changed.end(), others.begin(), others.end());
  for (PassSender* one : changed) ES_CHECK(one->commit({.kind = Record::kCommit}));
  return {};
}

Status send_together(std::deque<PassSender>& senders, Writers& writers) {
  std::vector<TreeDiffer*> differs;
  for (PassSender& one : senders) {
    ES_TRY(differs.emplace_back(), one.begin());
  }
  const auto sync = [&]() -> Status {
    for (PassSender& one : senders) ES_CHECK(one.sync());
    return {};
  };
  ES_TRY(
      const Instant copied_at,
      run_rounds(differs, sync, std::ranges::all_of(senders, &PassSender::is_complete), writers));
  for (PassSender& one : senders) ES_CHECK(one.finish(copied_at));
  return commit_together(senders);
}

}  // namespace

Result<std::vector<SentPass>> send_pass(const std::vector<PassSource>& sources, Writers& writers,
                                        const os::Cancellation& cancellation) {
  std::deque<PassSender> senders;
  for (const PassSource& source : sources) senders.emplace_back(source, cancellation);
  const Status status = send_together(senders, writers);
  std::vector<SentPass> sent;
  for (PassSender& one : senders) sent.push_back(one.end());
  ES_CHECK(status);
  return sent;
}

}  // namespace es::mirrors
