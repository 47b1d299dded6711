#include "services/api/streams/image_upload.h"

#include "core/base/text.h"

#include "core/model/platform.h"
#include "services/images/image_digests.h"

namespace es::api {

namespace {

// An upload must deliver kMinIntervalBytes in each interval, which a link of 10 kbit/s can do. The
// error message repeats both values.
constexpr Duration kRateCheckInterval = minutes(1);
constexpr size_t kMinIntervalBytes = 64 << 10;

// Bytes received in this interval, and whether the client had to wait during it.
struct Throughput {
  size_t bytes = 0;
  bool is_paused = false;
  bool was_paused = false;
};

// Returns Docker's response to a load, with one JSON object per line. Also adds an event for each
// image.
std::string progress_lines(const Backends& backends, EventLog& events,
                           const std::vector<std::string>& loaded) {
  std::string lines;
  const Platform node = backends.host.board().platform;
  for (const std::string& name : loaded) {
    const bool is_id = name.starts_with("sha256:");
    const auto image = backends.storage.images().find(name);
    Json line{{"stream", (is_id ? "Loaded image ID: " : "Loaded image: ") + name + "\n"}};
    // Docker has no such member. By a later request, another client may have taken the name.
    if (image && !is_id) line["pin"] = name + "@" + images::digest_of_tag(*image, name);
    lines += json::print(line) + "\n";
    if (image) events.add(image_event("load", *image, name, backends.system.now()));
    if (image && !runs(node, image->platform))
      lines += json::print({{"stream", name + " is for " + platform_text(image->platform) +
                                           "; this node is " + platform_text(node) + "\n"}}) +
               "\n";
  }
  return lines;
}

class Upload : public http::BodySink {
 public:
  Upload(const Backends& backends, EventLog& log, const http::Responder& responder,
         const std::vector<std::string_view>& allowed_names)
      : system_(backends.system), responder_(responder) {
    ImageLoad::Events events;
    events.flow = [responder, throughput = throughput_](bool paused) {
      throughput->is_paused = paused;
      throughput->was_paused = true;
      responder.pause_body(paused);
    };
    events.done = [backends, &log, responder](Result<std::vector<std::string>> loaded) {
      if (!loaded.ok()) {
        const Errc code = loaded.error().code;
        // Data that is not an image is the client's error.
        const int status = code == Errc::kCorrupt ? 400 : status_of(code);
        return responder.send(http::error_response(status, loaded.error().message));
      }
      responder.send(
          {200, {{"Content-Type", "application/json"}}, progress_lines(backends, log, *loaded)});
    };
    events.allowed_names = {allowed_names.begin(), allowed_names.end()};
    load_ = backends.storage.load_image(std::move(events));
    schedule_rate_check();
  }

  void on_chunk(std::string_view chunk) override {
    throughput_->bytes += chunk.size();
    load_->feed(chunk);
  }
  void on_end() override {
    rate_check_.reset();
    load_->finish();
  }

 private:
  // Only a few archives can be loaded at a time. Without this check, a client that sends a byte now
  // and then could block one of these slots forever.
  void schedule_rate_check() {
    rate_check_ = system_.after(kRateCheckInterval, [this] {
      if (responder_.gone()) return;
      if (throughput_->bytes >= kMinIntervalBytes || throughput_->was_paused) {
        *throughput_ = {0, throughput_->is_paused, throughput_->is_paused};
        return schedule_rate_check();
      }
      load_.reset();
      const http::Responder responder = responder_;  // the response may destroy this object
      responder.send(
          http::error_response(408, "the upload is too slow: less than 64 KiB in a minute"));
    });
  }

  SystemBackend& system_;
  http::Responder responder_;
  std::shared_ptr<Throughput> throughput_ = std::make_shared<Throughput>();
  std::unique_ptr<Subscription> rate_check_;
  std::unique_ptr<ImageLoad> load_;
};

}  // namespace

std::unique_ptr<http::BodySink> upload_image(const CallPtr& call) {
  return std::make_unique<Upload>(*call, call->events, call->responder,
                                  split_nonempty(call->query("names"), ','));
}

}  // namespace es::api
