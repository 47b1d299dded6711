#include "tests/sim/image_workload.h"

namespace es::sim {

namespace {

// Several times what a transfer from a slow sender takes.
constexpr Duration kFetchTimeout = minutes(10);

}  // namespace

void ImageWorkload::step() {
  if (!prng_.chance(1, 10)) return;
  const std::string name = "release" + std::to_string(++rollouts_);
  const std::string digest = digest_of_content(name);
  cluster_.world().registry.digests[name] = digest;
  const auto draw_board = [this]() -> BoardImages& {
    return cluster_.board(static_cast<size_t>(prng_.below(cluster_.size()))).stored_images();
  };
  using enum BoardImages::Sender;
  if (prng_.chance(1, 2)) draw_board().digests.insert(digest);
  const BoardImages::Sender fault = prng_.chance(1, 3) ? kSlow : kCorrupt;
  if (prng_.chance(1, 2)) draw_board().sender = fault;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.board(i).is_up()) fetch(cluster_.board(i), digest);
  }
}

void ImageWorkload::fetch(Board& board, const std::string& digest) {
  board.fetcher().ensure_image(
      TaskId::draw(prng_), {digest, {}, board.description().platform},
      [this, &board](const Status& status) {
        if (status.ok()) return;
        failure_ = board.name() + " does not get an available image: " + status.error().message;
      });
}

std::string ImageWorkload::finish() {
  for (size_t i = 0; i < cluster_.size() && rollouts_ > 0; ++i) {
    Board& board = cluster_.board(i);
    const auto is_idle = [&board] { return !board.is_up() || board.fetcher().is_idle(); };
    if (!cluster_.run_until(kFetchTimeout, is_idle))
      return board.name() + " waits for an image for ever";
  }
  return failure_.empty() ? cluster_.violation() : failure_;
}

}  // namespace es::sim
