// The requests that another node sends to a BlobServer, and its replies to a BlobClient.

#include <unistd.h>

#include <condition_variable>
#include <deque>
#include <mutex>

#include "platform/linux/layers/layer_packer.h"
#include "services/daemon/distribution/blob_server.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/scratch_directory.h"
#include "tests/unit/linux_layers/tar_builder.h"

namespace {

using namespace es;
using namespace es::daemon::distribution;

constexpr NodeId kOtherNode{{2, 2}};

struct StoreWithLayer {
  StoreWithLayer() {
    layers::StringSource tar(
        layers::TarBuilder()
            .add({.name = "file", .uid = geteuid(), .gid = getegid()}, std::string(5'000, 'x'))
            .finish());
    const auto layer =
        layers::pack_blob(tar, store, store.begin_layer().value(), {1 << 20, 200, 0});
    ES_ASSERT(store.add_layer(layer.value()).ok());
    diff_id = layer->diff_id;
  }

  fuzz::ScratchDirectory directory;
  layers::LayerStore store = layers::LayerStore::open(directory.path()).value();
  std::string diff_id;
};

// It records what is sent.
struct RecordingLink final : ClusterLink, BlobClient::Listener {
  std::optional<NodeId> leader() const override { return {}; }
  const state::Tables* tables() const override { return nullptr; }
  bool is_down(NodeId) const override { return false; }
  Status send(NodeId, const driver::Envelope& envelope, const SocketAddress&) override {
    if (const auto* request = std::get_if<wire::BlobRequest>(&envelope.content))
      requests.push_back(*request);
    if (const auto* reply = std::get_if<wire::BlobChunk>(&envelope.content)) {
      ES_ASSERT(reply->bytes.size() <= wire::kBlobChunkBytes);
      ++reply_count;
    }
    return {};
  }
  void received(const PartKey&, std::shared_ptr<const Part> part) override {
    ES_ASSERT(part->bytes.size() <= layers::kMaxFrameBytes && part->entity_tag != 0);
  }

  std::deque<wire::BlobRequest> requests;
  size_t reply_count = 0;
};

// Each request gets exactly one reply.
void ask_server(loop::Loop& loop, fuzz::Input& input) {
  static const StoreWithLayer layer;
  std::mutex mutex;
  std::condition_variable has_work;
  std::deque<std::function<void()>> posted;
  const auto post = [&](std::function<void()> work) {
    const std::lock_guard lock(mutex);
    posted.push_back(std::move(work));
    has_work.notify_one();
  };
  RecordingLink link;
  BlobServer server(loop, post, link, layer.store, 0);
  size_t count = 0;
  for (; count < 8 && !input.done(); ++count) {
    server.receive(
        kOtherNode,
        {count, input.byte() < 250 ? layer.diff_id : input.text(80), input.number(),
         static_cast<wire::BlobPart>(input.below(5)), input.text(40),
         static_cast<uint32_t>(input.number()), static_cast<uint32_t>(input.number()), ""},
        false);
  }
  while (link.reply_count < count) {
    std::unique_lock lock(mutex);
    has_work.wait(lock, [&] { return !posted.empty(); });
    const std::function<void()> work = std::move(posted.front());
    posted.pop_front();
    lock.unlock();
    work();
  }
  ES_ASSERT(link.reply_count == count);
}

void answer_client(loop::Loop& loop, fuzz::Input& input) {
  RecordingLink link;
  BlobClient client(loop, link, link);
  const auto transfer = std::make_shared<Transfer>("image");
  wire::ImageOffer source;
  source.node = kOtherNode;
  const std::string digest = "sha256:" + std::string(64, 'a');
  client.wait(
      transfer, source,
      {std::make_shared<Download>(PartKey{digest, static_cast<wire::BlobPart>(input.below(4))})},
      [](const Status&) {});
  uint32_t part_bytes = 0;
  for (int i = 0; i < 64 && !input.done() && !link.requests.empty(); ++i) {
    const auto at =
        link.requests.begin() + static_cast<ptrdiff_t>(input.below(link.requests.size()));
    const wire::BlobRequest request = *at;
    link.requests.erase(at);
    const uint8_t bits = input.byte();
    const auto has = [&](unsigned bit) { return (bits >> bit & 1u) != 0; };
    if (has(0)) part_bytes = static_cast<uint32_t>(input.number());
    const size_t size = has(1) ? input.below(70'000)
                               : std::min(request.range_bytes, part_bytes - request.range_start);
    client.receive(
        kOtherNode,
        {request.request, std::string(size, 'x'), has(2), has(3), has(4) ? input.number() : 1,
         part_bytes, static_cast<uint32_t>(input.number()), static_cast<uint32_t>(input.number())});
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static loop::Loop loop;
  fuzz::Input input(data, size);
  (input.byte() % 2 == 0 ? ask_server : answer_client)(loop, input);
  uv_run(loop.native(), UV_RUN_DEFAULT);  // closes the handles
  return 0;
}
