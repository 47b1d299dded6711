#include "services/daemon/distribution/image_converter.h"

#include <utility>

#include "platform/linux/layers/layer_conversion.h"

namespace es::daemon::distribution {

namespace {

// The node asks this often whether it can still go back, which reads no file.
constexpr Duration kReleasePollInterval = seconds(5);

}  // namespace

ImageConverter::ImageConverter(loop::Loop& loop, const loop::Post& post,
                               const layers::LayerStore& store, std::function<bool()> may_go_back,
                               Logger log)
    : store_(store),
      may_go_back_(std::move(may_go_back)),
      log_(std::move(log)),
      timer_(loop, [this] { begin_pass(); }),
      jobs_(post, 1) {
  if (store_.object_layers().exists()) timer_.after(kReleasePollInterval);
}

void ImageConverter::begin_pass() {
  if (may_go_back_()) return timer_.after(kReleasePollInterval);
  store_.object_layers().release();
  jobs_.start([this](const loop::Job& job) { return convert_all(job); },
              [this](const Status& converted) {
                if (!converted.ok())
                  log_.warn("a layer keeps its old form for now", {{"reason", converted.error()}});
                if (store_.object_layers().exists()) return timer_.after(backoff_.next());
                log_.info("all layers of the earlier version are converted");
              });
}

// Each old layer is removed at once, because the next one may need its room.
Status ImageConverter::convert_all(const loop::Job& job) {
  const layers::ObjectLayers& old = store_.object_layers();
  Status result = old.remove_retired();
  for (const std::string& diff_id : old.list_layers()) {
    ES_CHECK(job.cancellation().check());
    if (failed_layers_.contains(diff_id)) continue;
    Status converted = layers::convert_layer(store_, diff_id, job.cancellation());
    if (!converted.ok() && converted.error().reason != Reason::kNoRoom)
      failed_layers_.insert(diff_id);
    if (converted.ok()) converted = old.remove_retired();
    if (!converted.ok()) result = std::move(converted);
  }
  return result;
}

}  // namespace es::daemon::distribution
