// The transfer of a snapshot: it continues from what the peer has, waits as long as the link needs,
// and completes even if the leader compacts its log.

#include "core/raft/snapshot_transfer.h"

#include <deque>

#include "core/raft/raft.h"
#include "doctest/doctest.h"

namespace es::raft {

namespace {

std::shared_ptr<const Snapshot> snapshot_of(size_t bytes) {
  return std::make_shared<const Snapshot>(
      Snapshot{{5, 1, {{1, 2, 3}, {}}}, std::string(bytes, 's')});
}

// Three nodes. Node 3 was away while the others wrote and compacted. Appends and chunks to node 3
// pass through a link of `bytes_per_tick`. Everything else has its own connection and arrives at
// once.
class SlowLink {
 public:
  SlowLink(size_t bytes_per_tick, Options options) : bytes_per_tick_(bytes_per_tick) {
    Restored first;
    first.snapshot.meta.config.voters = {1, 2, 3};
    for (const PeerId id : {1, 2, 3}) {
      options.id = id;
      options.seed = id;
      nodes_.push_back(std::move(Raft::start(options, first)).value());
    }
    at(1).campaign();
    drain_output(1);
    deliver();
    REQUIRE(at(1).role() == Role::kLeader);
  }

  Raft& at(PeerId id) { return nodes_[id - 1]; }
  void write(int count, size_t bytes = 1) {
    for (int i = 0; i < count; ++i) {
      REQUIRE(at(1).propose(std::string(bytes, 'w')).ok());
      drain_output(1);
      deliver();
    }
  }
  void compact(size_t bytes) {
    const Index index = at(1).applied_index();
    REQUIRE(at(1).compact(index, std::string(bytes, 's')).ok());
    drain_output(1);
    deliver();
  }
  void connect() { cut_ = false; }
  void drop_in_flight() { bulk_.clear(); }
  void tick() {
    for (const PeerId id : {1, 2, 3}) {
      at(id).tick();
      drain_output(id);
    }
    deliver();
    credit_ += bytes_per_tick_;
    while (!bulk_.empty() && bulk_bytes(bulk_.front()) <= credit_) {
      credit_ -= bulk_bytes(bulk_.front());
      const Message message = bulk_.front();
      bulk_.pop_front();
      at(3).step(message);
      drain_output(3);
      deliver();
    }
    if (bulk_.empty()) credit_ = 0;
  }
  size_t sent_bytes() const { return sent_bytes_; }
  size_t chunks() const { return chunks_; }
  Index installed() { return at(3).snapshot().index; }

 private:
  static bool is_bulk(const Message& message) {
    return message.to == 3 && (std::holds_alternative<SnapshotChunk>(message.body) ||
                               std::holds_alternative<Append>(message.body));
  }
  static size_t bulk_bytes(const Message& message) {
    if (const auto* chunk = std::get_if<SnapshotChunk>(&message.body)) return chunk->data.size();
    size_t bytes = 0;
    for (const Entry& entry : std::get<Append>(message.body).entries) bytes += entry.data.size();
    return bytes;
  }
  void drain_output(PeerId id) {
    while (at(id).has_output()) {
      Output output = at(id).take_output();
      if (output.persist) at(id).persisted(output.persist->id);
      for (Message& message : output.messages) carry(std::move(message));
    }
  }
  void carry(Message message) {
    if (cut_ && (message.to == 3 || message.from == 3)) return;
    if (!is_bulk(message)) return wire_.push_back(std::move(message));
    sent_bytes_ += bulk_bytes(message);
    chunks_ += std::holds_alternative<SnapshotChunk>(message.body);
    bulk_.push_back(std::move(message));
  }
  void deliver() {
    while (!wire_.empty()) {
      const Message message = wire_.front();
      wire_.pop_front();
      at(message.to).step(message);
      drain_output(message.to);
    }
  }

  size_t bytes_per_tick_;
  size_t credit_ = 0;
  std::vector<Raft> nodes_;
  std::deque<Message> wire_;
  std::deque<Message> bulk_;
  bool cut_ = true;
  size_t sent_bytes_ = 0;
  size_t chunks_ = 0;
};

Options with_election_ticks(int ticks) {
  Options options;
  options.election_ticks = ticks;
  return options;
}

}  // namespace

TEST_CASE("the timeout follows the measured round trip, doubles, and is bounded") {
  RoundTrip link;
  CHECK(link.timeout_ticks(100) == 1);
  link.back_off();
  CHECK(link.timeout_ticks(100) == 2);
  link.add_sample(10, 100);
  CHECK(link.timeout_ticks(100) == 30);  // RFC 6298 §2.2: R + 4 * R/2
  CHECK(link.timeout_ticks(400) == 88);  // four times the bytes: in proportion, with a margin
  for (int i = 0; i < 40; ++i) link.add_sample(10, 100);
  CHECK(link.timeout_ticks(100) >= 15);
  CHECK(link.timeout_ticks(100) <= 20);
  const int64_t before = link.timeout_ticks(100);
  link.back_off();
  CHECK(link.timeout_ticks(100) == 2 * before);
  for (int i = 0; i < 100; ++i) link.back_off();
  CHECK(link.timeout_ticks(100) == RoundTrip::kMaxTicks);
  link.add_sample(10, 100);
  CHECK(link.timeout_ticks(100) < 25);
  RoundTrip fast;
  fast.add_sample(0, 100);
  CHECK(fast.timeout_ticks(100) == 1);
}

TEST_CASE("chunks grow on a fast link and shrink when they are lost") {
  SnapshotTransfer transfer;
  transfer.start(snapshot_of(1u << 20), 0, 256u << 10);
  size_t chunks = 0;
  uint64_t arrived = 0;
  uint64_t largest = 0;
  for (bool done = false; !done; ++chunks) {
    const auto chunk = transfer.next_chunk(1);
    CHECK(chunk.offset_bytes == arrived);
    arrived += chunk.count_bytes;
    largest = std::max(largest, chunk.count_bytes);
    done = chunk.done;
    if (!done) CHECK(transfer.acknowledge(arrived, 1));
  }
  CHECK(arrived == 1u << 20);
  CHECK(largest == 256u << 10);
  CHECK(chunks <= 8);

  transfer.start(snapshot_of(1u << 20), 500'000, 256u << 10);
  CHECK(transfer.next_chunk(5).offset_bytes == 500'000);
  CHECK_FALSE(transfer.is_overdue(5));
  CHECK(transfer.is_overdue(6));
  CHECK_FALSE(transfer.acknowledge(500'000, 6));  // the leader already knew this
  transfer.resume(100);
  const auto again = transfer.next_chunk(6);
  CHECK(again.offset_bytes == 100);
  CHECK(transfer.acknowledge(700'000, 6));  // the peer had these bytes all the time
  CHECK(transfer.next_chunk(6).offset_bytes == 700'000);
  transfer.connection_lost();
  CHECK(transfer.is_overdue(6));
}

TEST_CASE("a snapshot costs its bytes on a clean link, slow or fast") {
  struct Case {
    size_t kbit_s;
    size_t bytes;
  };
  for (const Case& one : {Case{100'000, 2u << 20}, Case{20'000, 2u << 20}, Case{5'000, 2u << 20},
                          Case{2'000, 2u << 20}, Case{1'000, 1u << 20}, Case{500, 600u << 10}}) {
    CAPTURE(one.kbit_s);
    SlowLink link(one.kbit_s * 1000 / 8 / 10, with_election_ticks(5));
    link.write(20);
    link.compact(one.bytes);
    link.connect();
    int ticks = 0;
    for (; ticks < 1'000 && link.installed() == 0; ++ticks) link.tick();
    CHECK(link.installed() != 0);
    const size_t needed_ticks = one.bytes * 80 / 1000 / one.kbit_s;
    CHECK(static_cast<size_t>(ticks) <= needed_ticks * 5 / 4 + 20);
    CHECK(link.sent_bytes() <= one.bytes * 11 / 10);
    MESSAGE(one.kbit_s << " kbit/s: " << ticks << " ticks (" << needed_ticks << " needed), "
                       << link.sent_bytes() << " of " << one.bytes << " bytes");
  }
}

TEST_CASE("a transfer completes although the leader compacts its log, and appends follow it") {
  Options options = with_election_ticks(10);
  options.snapshot_chunk_bytes = 1000;
  SlowLink link(500, options);
  link.write(20);
  link.compact(10'000);
  link.connect();
  int compactions = 0;
  for (int tick = 1; tick < 200; ++tick) {
    link.tick();
    if (tick % 12 != 0 || tick > 100) continue;
    link.write(3);
    link.compact(10'000);
    ++compactions;
  }
  CHECK(compactions == 8);
  CHECK(link.installed() == 21);  // the first snapshot; the log kept the entries after it
  // The first chunk is sent twice, because the link is not known yet; then come 24 entries
  CHECK(link.sent_bytes() <= 12'000 + 24);
  CHECK(link.at(3).commit_index() == link.at(1).commit_index());
}

TEST_CASE("the log kept for a transfer is bounded: then another snapshot follows") {
  Options options = with_election_ticks(10);
  options.snapshot_chunk_bytes = 1000;
  options.max_trailing_entries = 5;
  SlowLink link(500, options);
  link.write(20);
  link.compact(10'000);
  link.connect();
  for (int tick = 0; tick < 5; ++tick) link.tick();
  link.write(10);
  link.compact(10'000);
  CHECK(link.at(1).log().count() == 5);
  for (int tick = 0; tick < 100; ++tick) link.tick();
  CHECK(link.installed() == 31);
  CHECK(link.at(3).commit_index() == link.at(1).commit_index());
}

TEST_CASE("a snapshot that is too large for the members is not sent, but a smaller later one is") {
  Options options = with_election_ticks(5);
  options.max_snapshot_bytes = 100'000;
  SlowLink link(1u << 20, options);
  link.write(20);
  link.compact(100'001);
  link.connect();
  for (int tick = 0; tick < 100; ++tick) link.tick();
  CHECK(link.chunks() == 0);
  CHECK(link.installed() == 0);
  link.write(1);
  link.compact(100'000);
  for (int tick = 0; tick < 20; ++tick) link.tick();
  CHECK(link.installed() == link.at(1).snapshot().index);
}

TEST_CASE("a broken connection loses only the chunks in flight") {
  SlowLink link(25'000, with_election_ticks(5));
  link.write(20);
  link.compact(2u << 20);
  link.connect();
  for (int tick = 0; tick < 200 && link.installed() == 0; ++tick) {
    if (tick == 30 || tick == 60) {
      link.drop_in_flight();
      link.at(1).peer_lost(3);
    }
    link.tick();
  }
  CHECK(link.installed() != 0);
  CHECK(link.sent_bytes() <= (2u << 20) + 2 * (256u << 10) + (128u << 10));
}

TEST_CASE("entries that need longer than an election timeout arrive once, and their leader stays") {
  constexpr size_t kEntryBytes = 300u << 10;   // 12 ticks of 100 ms at 2 Mbit/s
  for (const bool is_known : {false, true}) {  // as entries of the probe, and of the pipeline
    CAPTURE(is_known);
    SlowLink link(25'000, with_election_ticks(5));
    link.write(3);
    link.connect();
    for (int tick = 0; tick < 3 && is_known; ++tick) link.tick();
    link.write(2, kEntryBytes);
    for (int tick = 0; tick < 40 && link.at(3).commit_index() < link.at(1).commit_index(); ++tick)
      link.tick();
    CHECK(link.at(3).commit_index() == link.at(1).commit_index());
    CHECK(link.at(3).term() == 1);
    CHECK(link.sent_bytes() <= 2 * kEntryBytes + 100);
  }
}

TEST_CASE("entries on a lost connection are sent again on the next one") {
  SlowLink link(25'000, with_election_ticks(5));
  link.write(3);
  link.connect();
  link.write(1, 300u << 10);
  for (int tick = 0; tick < 5; ++tick) link.tick();
  link.drop_in_flight();
  link.at(1).bulk_lost(3);
  for (int tick = 0; tick < 20 && link.at(3).commit_index() < link.at(1).commit_index(); ++tick)
    link.tick();
  CHECK(link.at(3).commit_index() == link.at(1).commit_index());
  CHECK(link.sent_bytes() <= 2 * (300u << 10) + 100);
}

TEST_CASE("a compaction can keep some entries for members that are a little behind") {
  Options options = with_election_ticks(10);
  SlowLink link(1000, options);
  link.write(20);
  Raft& leader = link.at(1);
  REQUIRE(leader.compact(21, "state", 30).ok());
  CHECK(leader.snapshot().index == 21);
  CHECK(leader.log().base_index() == 0);
  CHECK(leader.compact(21, "state", 0).ok());  // has no effect
  CHECK(leader.compact(0, "state").error().code == es::Errc::kInvalid);
  link.connect();
  for (int tick = 0; tick < 3; ++tick) link.tick();
  CHECK(link.installed() == 0);
  CHECK(link.chunks() == 0);
  CHECK(link.at(3).commit_index() == 21);
}

}  // namespace es::raft
