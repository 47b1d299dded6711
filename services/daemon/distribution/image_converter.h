#pragma once
// ImageConverter: replaces the layers of feature level 11 by packs, in the background. No task waits
// for it, so a card without room only keeps its old layers. It does nothing on a node that never
// had such layers.

#include <functional>
#include <set>
#include <string>

#include "core/base/backoff.h"
#include "core/base/log.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon::distribution {

class ImageConverter {
 public:
  // `may_go_back` returns true while the node may return to the old program. The conversion waits
  // until then, because that program would have no use for the packs. `loop` and `store` outlive
  // the converter.
  ImageConverter(loop::Loop& loop, const loop::Post& post, const layers::LayerStore& store,
                 std::function<bool()> may_go_back, Logger log);

 private:
  void begin_pass();
  Status convert_all(const loop::Job& job);

  const layers::LayerStore& store_;
  const std::function<bool()> may_go_back_;
  const Logger log_;
  // These layers are not tried again before the next start. Only the job uses the set.
  std::set<std::string> failed_layers_;
  // Later passes wait for room on the card, and for the end of the tasks that mount old layers.
  Backoff backoff_{seconds(2), minutes(10)};
  loop::Timer timer_;
  loop::Jobs jobs_;
};

}  // namespace es::daemon::distribution
