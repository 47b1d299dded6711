#include "services/api/streams/image_upload.h"

#include "core/model/platform.h"
#include "services/api/call.h"

namespace es::api {

namespace {

constexpr Duration kPaceWindow = minutes(1);
constexpr size_t kMinPaceBytes = 64 << 10;  // in each window; a link of 10 kbit/s is fast enough

// Bytes received in this window, and whether the client had to wait during it.
struct Pace {
  size_t bytes = 0;
  bool is_paused = false;
  bool was_paused = false;
};

// Returns Docker's answer to a load, with one JSON object per line. Also adds an event for each
// image.
std::string progress_lines(ClusterControl& control, EventLog& events,
                           const std::vector<std::string>& loaded) {
  std::string lines;
  const auto say = [&](const std::string& text) {
    lines += json::print({{"stream", text + "\n"}}) + "\n";
  };
  const Platform node = control.board().platform;
  for (const std::string& name : loaded) {
    const bool is_id = name.starts_with("sha256:");
    say((is_id ? "Loaded image ID: " : "Loaded image: ") + name);
    const auto image = control.images().find(name);
    if (image) events.add(image_event("load", *image, name, control.now()));
    if (image && !runs(node, image->platform))
      say(name + " is for " + platform_text(image->platform) + "; this node is " +
          platform_text(node));
  }
  return lines;
}

class Upload : public http::BodySink {
 public:
  Upload(ClusterControl& control, EventLog& log, const http::Responder& responder)
      : control_(control), responder_(responder) {
    ImageLoad::Events events;
    events.flow = [responder, pace = pace_](bool paused) {
      pace->is_paused = paused;
      pace->was_paused = true;
      responder.pause_body(paused);
    };
    events.done = [&control, &log, responder](Result<std::vector<std::string>> loaded) {
      if (!loaded.ok()) {
        const Errc code = loaded.error().code;
        // Data that is not an image is the client's error.
        const int status = code == Errc::kCorrupt ? 400 : status_of(code);
        return responder.send(http::error_response(status, loaded.error().message));
      }
      responder.send(
          {200, {{"Content-Type", "application/json"}}, progress_lines(control, log, *loaded)});
    };
    load_ = control.load_image(std::move(events));
    watch_pace();
  }

  void on_piece(std::string_view piece) override {
    pace_->bytes += piece.size();
    load_->feed(piece);
  }
  void on_end() override {
    window_.reset();
    load_->finish();
  }

 private:
  // Only a few archives can be loaded at a time. Without this check, a client that sends a byte now
  // and then could block one of these places forever.
  void watch_pace() {
    window_ = control_.after(kPaceWindow, [this] {
      if (responder_.gone()) return;
      if (pace_->bytes >= kMinPaceBytes || pace_->was_paused) {
        *pace_ = {0, pace_->is_paused, pace_->is_paused};
        return watch_pace();
      }
      load_.reset();
      const http::Responder responder = responder_;  // the answer may destroy this object
      responder.send(
          http::error_response(408, "the upload is too slow: less than 64 KiB in a minute"));
    });
  }

  ClusterControl& control_;
  http::Responder responder_;
  std::shared_ptr<Pace> pace_ = std::make_shared<Pace>();
  std::unique_ptr<Subscription> window_;
  std::unique_ptr<ImageLoad> load_;
};

}  // namespace

std::unique_ptr<http::BodySink> upload_image(const CallPtr& call) {
  return std::make_unique<Upload>(call->control, call->events, call->responder);
}

}  // namespace es::api
