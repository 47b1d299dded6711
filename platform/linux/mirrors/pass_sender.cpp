#include "platform/linux/mirrors/pass_sender.h"

#include <cstring>

#include "core/wire/codec.h"
#include "platform/linux/mirrors/comparison.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/record_stream.h"

namespace es::mirrors {

namespace {

constexpr size_t kMaxReasonBytes = 400;
constexpr size_t kMaxGenerationBytes = 64;
// This much of a last round waits in memory until the tasks run again.
constexpr size_t kMaxHeldBytes = 4 << 20;

Error malformed_reply() { return corrupt("the receiving node has sent a malformed reply"); }

class PassSender {
 public:
  PassSender(int socket, const PassSource& source, const os::Cancellation& cancellation)
      : stream_(socket, cancellation), source_(source), cancellation_(cancellation) {}

  Result<SentPass> run() {
    Result<SentPass> sent = send();
    TreeIndex& index = source_.index;
    if (!sent.ok() && before_) std::tie(index.generation, index.entries) = std::move(*before_);
    const std::string reason = index.tracker->end_pass(sent.ok());
    if (sent.ok()) sent->full_read_reason = reason;
    return sent;
  }

 private:
  Result<SentPass> send() {
    TreeIndex& index = source_.index;
    ES_TRY(const Origin origin, source_.origin());
    ES_TRY(const layers::RootedDir root, layers::RootedDir::open(source_.data_path));
    const std::string hello = wire::encode(Hello{origin, index.key, index.generation});
    if (hello.size() > kMaxHelloBytes) return Error{Errc::kLimit, "its labels are too large"};
    ES_TRY(const std::string generation, ask({.kind = Record::kHello, .data = hello}));
    SentPass sent;
    const bool knows_mirror = !generation.empty() && generation == index.generation;
    if (knows_mirror) {
      ES_TRY(sent.difference, compare(root));
    }
    if (knows_mirror && !sent.difference.value_or("").empty())
      ES_CHECK(explained(stream_.send({.kind = Record::kSendIndex})));
    if (!knows_mirror || !sent.difference.value_or("").empty()) {
      // Both nodes now read everything, which is a comparison, too.
      ES_CHECK(receive_index());
      index.generation = generation;
      index.comparison = {os::steady_now() + kComparisonInterval, source_.comparison, {}};
      sent.difference = sent.difference.value_or("");
    }
    if (!generation.empty()) before_.emplace(generation, index.entries);
    const auto sink = [this](Record record) -> Status {
      held_bytes_ += record.data.size() + record.path.size() + sizeof record;
      held_.push_back(std::move(record));
      return differ_->is_last() && held_bytes_ <= kMaxHeldBytes ? Status() : send_held();
    };
    const auto sync = [this]() -> Status {
      ES_CHECK(ask({.kind = Record::kSync}));
      return {};
    };
    differ_.emplace(root, index, sink, cancellation_, source_.settling_delay);
    ES_TRY(sent.copied_at, run_rounds(*differ_, sync, !generation.empty(), source_.writers));
    ES_CHECK(send_held());
    ES_TRY(const Origin now, source_.origin());
    if (now.data_born_at != origin.data_born_at)
      return Error{Errc::kConflict, "the directory of the volume was replaced during the copy"};
    const auto age_ns = static_cast<uint64_t>((os::steady_now() - sent.copied_at).ns);
    ES_TRY(index.generation, ask({.kind = Record::kCommit, .length = age_ns}));
    sent.sent_bytes = stream_.sent_bytes();
    return sent;
  }

  Status send_held() {
    held_bytes_ = 0;
    for (Record& record : std::exchange(held_, {})) {
      compress(record);
      ES_CHECK(explained(stream_.send(record)));
    }
    return {};
  }

  // Returns nothing unless a comparison has ended.
  Result<std::optional<std::string>> compare(const layers::RootedDir& root) {
    Comparison& state = source_.index.comparison;
    const Instant now = os::steady_now();
    if (source_.comparison_time == Duration()) return std::optional<std::string>();
    if (state.number != source_.comparison || now >= state.due)
      state = {now + kComparisonInterval, source_.comparison, ComparisonCursor()};
    if (!state.cursor) return std::optional<std::string>();
    const ComparedMirror mirror{
        [this](const Record& record) { return explained(stream_.send(record)); },
        [this] { return ask({.kind = Record::kCompare}); }};
    ES_TRY(const std::string difference,
           compare_part(root, source_.index, mirror, now + source_.comparison_time, cancellation_));
    return difference.empty() && state.cursor ? std::nullopt : std::optional(difference);
  }

  Result<Record> receive() {
    ES_TRY(Record record, stream_.receive());
    if (record.kind == 0) return unavailable("the connection was lost");
    if (record.kind != Record::kError) return record;
    std::string reason = record.data.substr(0, kMaxReasonBytes);
    for (char& one : reason) {
      if (one < ' ' || one > '~') one = '?';
    }
    return Error{Errc::kConflict, "on the receiving node, " + reason};
  }

  // A receiver says why before it closes the connection.
  Status explained(Status sent) {
    if (sent.ok() || sent.error().code != Errc::kUnavailable) return sent;
    const Result<Record> last = receive();
    return last.ok() ? sent : last.error();
  }

  // Returns the data of the reply.
  Result<std::string> ask(const Record& request) {
    ES_CHECK(explained(stream_.send(request)));
    ES_CHECK(explained(stream_.flush()));
    ES_TRY(const Record reply, receive());
    if (reply.kind != (request.kind == Record::kHello ? Record::kHello : Record::kDone) ||
        reply.data.size() > kMaxGenerationBytes)
      return malformed_reply();
    return reply.data;
  }

  // Its paths are only compared and sent back, never opened.
  Status receive_index() {
    TreeIndex& index = source_.index;
    index.generation.clear();
    index.entries.clear();
    IndexBudget budget;
    Entry* last = nullptr;
    std::shared_ptr<Content> content;  // of `last`
    for (;;) {
      ES_TRY(const Record record, receive());
      if (record.kind == Record::kDone) return {};
      if (record.kind == Record::kIndexEntry && record.data.size() == sizeof(crypto::KeyedHash) &&
          layers::RootedDir::clean(record.path).value_or("/") == record.path) {
        last = &index.entries[record.path];
        last->content = content = std::make_shared<Content>();
        last->type = record.type;
        last->target = record.target;
        last->size = record.length;
        std::memcpy(last->attributes.data(), record.data.data(), record.data.size());
        ES_CHECK(budget.take(IndexBudget::bytes_of(record.path, *last)));
      } else if (record.kind == Record::kIndexBlocks && last != nullptr && !record.data.empty() &&
                 record.data.size() % sizeof(Block) == 0) {
        ES_CHECK(budget.take(record.data.size()));
        const size_t before = content->blocks.size();
        content->blocks.resize(before + record.data.size() / sizeof(Block));
        std::memcpy(static_cast<void*>(&content->blocks[before]), record.data.data(),
                    record.data.size());
      } else {
        return malformed_reply();
      }
    }
  }

  RecordStream stream_;
  const PassSource& source_;
  const os::Cancellation& cancellation_;
  std::optional<TreeDiffer> differ_;
  // The generation and the entries before the first round, if the mirror is complete.
  std::optional<std::pair<std::string, Entries>> before_;
  std::vector<Record> held_;
  size_t held_bytes_ = 0;
};

}  // namespace

Result<SentPass> send_pass(int socket, const PassSource& source,
                           const os::Cancellation& cancellation) {
  return PassSender(socket, source, cancellation).run();
}

}  // namespace es::mirrors
