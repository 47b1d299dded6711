// Layers between nodes that share one loop: BlobServer, BlobClient and PeerSource
// (docs/internals/design/images.md#distribution).

#include <doctest.h>

#include <deque>

#include "core/base/prng.h"
#include "platform/linux/layers/layer_packer.h"
#include "platform/linux/loop/mailbox.h"
#include "services/daemon/distribution/blob_server.h"
#include "services/daemon/distribution/peer_source.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::daemon::distribution {

namespace {

// 200 files of 30 kB, which compress to about half. `changed`: the number of a file that differs.
std::string sample_tar(int changed = -1) {
  layers::TarBuilder tar;
  for (int number = 0; number < 200; ++number) {
    Prng random(static_cast<uint64_t>(number == changed ? 1000 : number));
    std::string text(30'000, '\0');
    for (char& one : text) one = static_cast<char>('a' + random.next() % 16);
    tar.file("file" + std::to_string(number), text);
  }
  return tar.finish();
}

struct Lan;

struct Peer final : ClusterLink, SourceSelector {
  Peer(Lan& network, uint64_t number);

  std::optional<NodeId> leader() const override { return {}; }
  const state::Tables* tables() const override { return nullptr; }
  bool is_down(NodeId) const override { return false; }
  Status send(NodeId to, const driver::Envelope& envelope, const SocketAddress&) override;

  Result<wire::ImageOffer> current() override {
    if (sources.empty()) return not_found("no source is left");
    wire::ImageOffer offer;
    offer.node = sources.front()->id;
    return offer;
  }
  void received(NodeId, uint64_t) override {}
  void failed(NodeId, Error) override { sources.pop_front(); }

  Status store_layer(layers::ByteSource& tar, const std::string& diff_id) {
    ES_TRY(const auto files, store.begin_layer());
    BlobServer::Announcement announcement(server,
                                          {diff_id, {}, files->recipe_path, files->extents});
    ES_TRY(const auto layer, layers::pack_blob(tar, store, files, {}));
    if (layer.diff_id != diff_id) return invalid("mismatch");
    announcement.complete();
    return store.add_layer(layer);
  }
  std::string load(const std::string& tar) {
    layers::TextSource source(tar);
    REQUIRE(store_layer(source, layers::digest_of(tar)).ok());
    return layers::digest_of(tar);
  }
  void fetch(const std::string& diff_id, std::deque<Peer*> from) {
    sources = std::move(from);
    is_fetching = true;
    jobs.start(
        [this, blob = images::LayerBlob{diff_id, diff_id}](const loop::Job& job) -> Status {
          PeerSource source(job, client, store, *this, blob.diff_id);
          ES_CHECK(source.await_layer(blob));
          return store_layer(*source.layer(blob), blob.diff_id);
        },
        [this](Status status) {
          is_fetching = false;
          outcome = std::move(status);
        });
  }

  Lan& lan;
  const NodeId id;
  bool is_fetching = false;
  uint64_t dies_after_bytes = UINT64_MAX;
  std::deque<Peer*> sources;
  std::vector<wire::BlobChunk> replies;  // without their bytes
  Status outcome;
  const layers::TempDir dir;
  layers::LayerStore store = layers::LayerStore::open(dir.path()).value();
  BlobServer server;
  BlobClient client;
  loop::Jobs jobs;
};

struct Lan {
  Peer& add() { return peers.emplace_back(*this, peers.size() + 1); }
  bool run() {
    return loop.run_until(loop.now() + seconds(60),
                          [&] { return std::ranges::none_of(peers, &Peer::is_fetching); });
  }

  loop::Loop loop;
  loop::Mailbox mailbox{loop, 10'000};
  const loop::Post post = [this](std::function<void()> work) { mailbox.post(std::move(work)); };
  std::deque<Peer> peers;
};

Peer::Peer(Lan& network, uint64_t number)
    : lan(network),
      id{{number, number}},
      server(lan.loop, lan.post, *this, store, 0),
      client(lan.loop, *this, server),
      jobs(lan.post, 1) {}

Status Peer::send(NodeId to, const driver::Envelope& envelope, const SocketAddress&) {
  Peer& other = *std::ranges::find(lan.peers, to, &Peer::id);
  lan.post([this, &other, content = envelope.content]() mutable {
    if (const auto* request = std::get_if<wire::BlobRequest>(&content))
      return other.server.receive(id, *request, other.is_fetching);
    const auto& reply = std::get<wire::BlobChunk>(content);
    if (server.sent_bytes() > dies_after_bytes) return other.client.peer_lost(id);
    other.client.receive(id, reply);
    other.replies.push_back({reply.request, {}, reply.is_missing, reply.is_coming});
  });
  return {};
}

}  // namespace

TEST_CASE("transfer: a chain of nodes passes a layer on, compressed") {
  if (!layers::is_root()) return;
  Lan lan;
  const std::string tar = sample_tar();
  const std::string diff_id = lan.add().load(tar);
  for (size_t i = 0; i < 3; ++i) lan.add().fetch(diff_id, {&lan.peers[i]});
  REQUIRE(lan.run());
  for (size_t i = 0; i < 3; ++i) {
    CHECK(lan.peers[i + 1].outcome.ok());
    CHECK(lan.peers[i].server.sent_bytes() < tar.size() * 6 / 10);
  }
}

TEST_CASE("transfer: a node with a similar layer gets only what it lacks") {
  if (!layers::is_root()) return;
  Lan lan;
  Peer& source = lan.add();
  Peer& similar = lan.add();
  Peer& empty = lan.add();
  similar.load(sample_tar());
  const std::string diff_id = source.load(sample_tar(77));
  similar.fetch(diff_id, {&source});
  empty.fetch(diff_id, {&similar});  // needs frames that its source never gets
  REQUIRE(lan.run());
  CHECK(similar.outcome.ok());
  CHECK(empty.outcome.ok());
  CHECK(source.server.sent_bytes() < 30'000);
}

TEST_CASE("slow: transfer: another source continues where the first one has died") {
  if (!layers::is_root()) return;
  const std::string tar = sample_tar();
  Lan lan;
  Peer& first = lan.add();
  Peer& second = lan.add();
  Peer& receiver = lan.add();
  first.dies_after_bytes = 2'000'000;
  first.load(tar);
  receiver.fetch(second.load(tar), {&first, &second});
  REQUIRE(lan.run());
  CHECK(receiver.outcome.ok());
  CHECK(second.server.sent_bytes() < 2'000'000);
}

TEST_CASE("transfer: a source that lacks the layer says so") {
  Lan lan;
  Peer& source = lan.add();
  Peer& receiver = lan.add();
  receiver.fetch(layers::digest_of("unknown"), {&source});
  REQUIRE(lan.run());
  REQUIRE_FALSE(receiver.outcome.ok());
  CHECK(receiver.outcome.error().message == "no source is left");
}

TEST_CASE("slow: transfer: requests beyond the queue, and those that wait long, are answered") {
  Lan lan;
  Peer& source = lan.add();
  Peer& receiver = lan.add();
  constexpr size_t kRequests = BlobServer::kMaxQueuedRequests + 10;
  wire::BlobRequest request;
  request.digest = layers::digest_of("coming");
  request.range_bytes = 1000;
  for (size_t i = 0; i < kRequests; ++i) source.server.receive(receiver.id, request, true);
  for (const size_t count : {size_t{10}, kRequests}) {
    CHECK(lan.loop.run_until(lan.loop.now() + seconds(30),
                             [&] { return receiver.replies.size() >= count; }));
  }
  CHECK(std::ranges::all_of(receiver.replies, &wire::BlobChunk::is_coming));
}

TEST_CASE("part cache: evicts the least recently used part, but none that is being sent") {
  PartCache cache;
  const auto key = [](uint64_t number) { return PartKey{"a", wire::BlobPart::kFrame, number}; };
  const size_t size = PartCache::kMaxBytes * 2 / 5;
  const auto part = std::make_shared<Part>(Part{std::string(size, 'x'), 1});
  const Instant now{1};
  cache.insert(key(0), part, now);
  cache.insert(key(1), part, now);
  cache.read(key(0), 1, now);
  cache.read(key(1), 1, now);
  CHECK_FALSE(cache.make_room(size, now));
  CHECK(cache.make_room(size, now + PartCache::kPinTime));
  CHECK(cache.read(key(0), size, now) == nullptr);
  CHECK(cache.read(key(1), size, now) != nullptr);
  CHECK(cache.expire(now + seconds(1)));
  CHECK_FALSE(cache.expire(now + PartCache::kTtl));
}

}  // namespace es::daemon::distribution
