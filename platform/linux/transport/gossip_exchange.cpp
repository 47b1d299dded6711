#include "platform/linux/transport/gossip_exchange.h"

#include "platform/linux/transport/sockets.h"

namespace es::transport {

namespace {

constexpr std::string_view kQuestion = "edgeswarm gossip question 1";
constexpr std::string_view kAnswer = "edgeswarm gossip answer 1";
constexpr size_t kTableLengthSize = 4;
constexpr int kExchangeBacklog = 16;

std::string with_length(const std::string& sealed) {
  std::string message;
  for (int shift = 24; shift >= 0; shift -= 8)
    message += static_cast<char>(sealed.size() >> shift & 0xff);
  return message + sealed;
}

// The context of an answer contains its question's nonce, so that an old answer does not fit a new
// question.
std::string answer_context(std::string_view sealed_question) {
  return std::string(kAnswer) + std::string(sealed_question.substr(0, crypto::kNonceSize));
}

}  // namespace

// One TCP connection. The asking side writes a message, then reads one; the other side reads first.
class GossipExchange::Conversation {
 public:
  Conversation(GossipExchange& exchange, uint64_t number, Done on_done)
      : id(number),
        done(std::move(on_done)),
        exchange_(exchange),
        deadline_(exchange.loop_, [this] { fail(Error{Errc::kTimeout, "no answer in time"}); }),
        tcp_(exchange.loop_.native(), this, uv_tcp_init) {
    deadline_.after(exchange.limits_.patience);
  }

  void ask(const sockaddr_storage& to, std::string sealed) {
    question_ = std::move(sealed);
    const int code = loop::connect<&Conversation::on_connected>(tcp_, to);
    if (code != 0) fail(unavailable(uv_strerror(code)));
  }

  void accept(uv_stream_t* listening) {
    const int code = uv_accept(listening, tcp_.stream());
    if (code != 0) return fail(unavailable(uv_strerror(code)));
    read();
  }

  void stop() {
    deadline_.cancel();
    tcp_.reset();
  }
  bool stopped() const { return !tcp_.open(); }

  const uint64_t id;
  Done done;  // empty: this side answers

 private:
  void fail(Error error) { exchange_.end(*this, std::move(error)); }

  void on_connected(int status) {
    if (status != 0) return fail(unavailable(uv_strerror(status)));
    write(question_);
    if (!stopped()) read();
  }

  void read() {
    const int code = loop::start_reading<&Conversation::on_read>(tcp_);
    if (code != 0) fail(unavailable(uv_strerror(code)));
  }

  void on_read(ssize_t size, const char* bytes) {
    if (size < 0) return fail(unavailable("the other end closed the connection"));
    held_.append(bytes, static_cast<size_t>(size));
    if (held_.size() < kTableLengthSize) return;
    size_t length = 0;
    for (size_t i = 0; i < kTableLengthSize; ++i)
      length = length << 8 | static_cast<uint8_t>(held_[i]);
    if (length > kMaxMessage) return fail(corrupt("a gossip message is larger than 256 KiB"));
    if (held_.size() - kTableLengthSize < length) return;
    uv_read_stop(tcp_.stream());
    on_message(std::string_view(held_).substr(kTableLengthSize, length));
  }

  void on_message(std::string_view sealed) {
    if (done) return exchange_.end(*this, exchange_.keys_.open(sealed, answer_context(question_)));
    const auto question = exchange_.keys_.open(sealed, kQuestion);
    if (!question.ok()) return fail(question.error());
    const std::string answer = exchange_.answer_(address_of(tcp_, uv_tcp_getpeername), *question);
    write(exchange_.keys_.seal(answer, answer_context(sealed)));
  }

  void write(const std::string& sealed) {
    if (sealed.size() > kMaxMessage)
      return fail(Error{Errc::kLimit, "a gossip message is larger than 256 KiB"});
    const int code = loop::write<&Conversation::on_written>(tcp_, with_length(sealed));
    if (code != 0) fail(unavailable(uv_strerror(code)));
  }

  void on_written(int status) {
    if (status != 0) return fail(unavailable(uv_strerror(status)));
    if (!done) exchange_.end(*this, std::string());
  }

  GossipExchange& exchange_;
  std::string question_;  // sealed
  std::string held_;
  loop::Timer deadline_;
  loop::Handle<uv_tcp_t> tcp_;
};

GossipExchange::GossipExchange(loop::Loop& loop, Limits limits, crypto::KeyRing keys, Answer answer)
    : loop_(loop),
      limits_(limits),
      keys_(std::move(keys)),
      answer_(std::move(answer)),
      reaper_(loop, [this] { reap(); }) {}

GossipExchange::~GossipExchange() = default;

Result<SocketAddress> GossipExchange::listen(const SocketAddress& address) {
  loop::Handle<uv_tcp_t> tcp(loop_.native(), this, uv_tcp_init);
  ES_TRY(const SocketAddress bound,
         listen_on<&GossipExchange::on_connection>(tcp, address, kExchangeBacklog));
  listening_ = std::move(tcp);
  return bound;
}

void GossipExchange::on_connection(int status) {
  if (status != 0) return;
  if (count(false) < limits_.answering) return begin(nullptr).accept(listening_.stream());
  ++counters_.turned_away;
  loop::Handle<uv_tcp_t> refused(loop_.native(), nullptr, uv_tcp_init);
  uv_accept(listening_.stream(), refused.stream());
}

void GossipExchange::ask(const SocketAddress& to, std::string_view question, Done done) {
  ES_ASSERT(done != nullptr);
  ++counters_.asked;
  const bool busy = count(true) >= limits_.asking;
  Conversation& conversation = begin(std::move(done));
  if (busy) return end(conversation, Error{Errc::kLimit, "too many gossip exchanges at once"});
  const auto native = to_native(to);
  if (!native.ok()) return end(conversation, native.error());
  conversation.ask(*native, keys_.seal(question, kQuestion));
}

GossipExchange::Conversation& GossipExchange::begin(Done done) {
  const uint64_t id = ++last_id_;
  auto& slot = conversations_[id];
  slot = std::make_unique<Conversation>(*this, id, std::move(done));
  return *slot;
}

size_t GossipExchange::count(bool asking) const {
  size_t number = 0;
  for (const auto& [id, one] : conversations_)
    number += !one->stopped() && (one->done != nullptr) == asking ? 1 : 0;
  return number;
}

// The conversation may be on the stack. So reap() destroys it and delivers its result, in a later
// iteration of the loop.
void GossipExchange::end(Conversation& conversation, Result<std::string> result) {
  if (conversation.stopped()) return;
  conversation.stop();
  if (!result.ok()) ++counters_.failed;
  if (result.ok() && !conversation.done) ++counters_.answered;
  if (conversation.done) results_.emplace_back(conversation.done, std::move(result));
  reaper_.at(loop_.now());
}

void GossipExchange::reap() {
  std::erase_if(conversations_, [](const auto& entry) { return entry.second->stopped(); });
  for (auto& [done, result] : std::exchange(results_, {})) done(std::move(result));
}

}  // namespace es::transport
