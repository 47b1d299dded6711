#include "platform/linux/mirrors/pass_sender.h"

#include <cstring>

#include "core/wire/codec.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/record_stream.h"

namespace es::mirrors {

namespace {

constexpr size_t kMaxReasonBytes = 400;
constexpr size_t kMaxGenerationBytes = 64;

Error malformed_reply() { return corrupt("the receiving node has sent a malformed reply"); }

class PassSender {
 public:
  PassSender(int socket, const PassSource& source, const os::Cancellation& cancellation)
      : stream_(socket, cancellation), source_(source), cancellation_(cancellation) {}

  Result<SentPass> run() {
    TreeIndex& index = source_.index;
    ES_TRY(const Origin origin, source_.origin());
    ES_TRY(const layers::RootedDir root, layers::RootedDir::open(source_.data_path));
    const std::string hello = wire::encode(Hello{origin, index.key, index.generation});
    if (hello.size() > kMaxHelloBytes) return Error{Errc::kLimit, "its labels are too large"};
    ES_TRY(const std::string generation, ask({.kind = Record::kHello, .data = hello}));
    if (generation.empty() || generation != index.generation) {
      ES_CHECK(receive_index());
      index.generation = generation;
    }
    const auto sink = [this](Record record) {
      compress(record);
      return explained(stream_.send(record));
    };
    const auto sync = [this]() -> Status {
      ES_CHECK(ask({.kind = Record::kSync}));
      return {};
    };
    TreeDiffer differ(root, index, sink, cancellation_, source_.settling_delay);
    ES_TRY(const Instant copied_at, run_rounds(differ, sync, !generation.empty(), source_.writers));
    ES_TRY(const Origin now, source_.origin());
    if (now.data_born_at != origin.data_born_at)
      return Error{Errc::kConflict, "the directory of the volume was replaced during the copy"};
    const auto age_ns = static_cast<uint64_t>((os::steady_now() - copied_at).ns);
    ES_TRY(index.generation, ask({.kind = Record::kCommit, .length = age_ns}));
    return SentPass{copied_at, stream_.sent_bytes()};
  }

 private:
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
    for (;;) {
      ES_TRY(const Record record, receive());
      if (record.kind == Record::kDone) return {};
      if (record.kind == Record::kIndexEntry && record.data.size() == sizeof(crypto::KeyedHash) &&
          layers::RootedDir::clean(record.path).value_or("/") == record.path) {
        last = &index.entries[record.path];
        last->type = record.type;
        last->target = record.target;
        last->size = record.length;
        std::memcpy(last->attributes.data(), record.data.data(), record.data.size());
        ES_CHECK(budget.take(IndexBudget::bytes_of(record.path, *last)));
      } else if (record.kind == Record::kIndexBlocks && last != nullptr && !record.data.empty() &&
                 record.data.size() % sizeof(Block) == 0) {
        ES_CHECK(budget.take(record.data.size()));
        const size_t before = last->blocks.size();
        last->blocks.resize(before + record.data.size() / sizeof(Block));
        std::memcpy(static_cast<void*>(&last->blocks[before]), record.data.data(),
                    record.data.size());
      } else {
        return malformed_reply();
      }
    }
  }

  RecordStream stream_;
  const PassSource& source_;
  const os::Cancellation& cancellation_;
};

}  // namespace

Result<SentPass> send_pass(int socket, const PassSource& source,
                           const os::Cancellation& cancellation) {
  return PassSender(socket, source, cancellation).run();
}

}  // namespace es::mirrors
