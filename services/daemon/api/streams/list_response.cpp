#include "services/daemon/api/streams/list_response.h"

#include <string>
#include <string_view>
#include <utility>

namespace es::daemon::api {

namespace {

class ListResponse : public std::enable_shared_from_this<ListResponse> {
 public:
  ListResponse(CallPtr call, size_t count, std::function<Json(size_t)> document)
      : call_(std::move(call)), count_(count), document_(std::move(document)) {}

  void begin() {
    text_ = "[";
    fill_buffer();
    if (is_fully_buffered() && text_.size() <= http::kQueueHighWaterBytes) {
      return call_->responder.send({200, {{"Content-Type", "application/json"}}, std::move(text_)});
    }
    call_->responder.start(200, {{"Content-Type", "application/json"}});
    call_->responder.on_drained([self = shared_from_this()] { self->write_chunk(); });
    do write_chunk();
    // The response to a HEAD request has no body to wait for
    while (call_->responder.queued_bytes() == 0 && !call_->responder.gone());
  }

 private:
  bool is_fully_buffered() const { return next_ > count_; }

  // A single document can be longer than the queue for a client, so it is split, too.
  void write_chunk() {
    fill_buffer();
    call_->responder.write(std::string_view(text_).substr(0, http::kQueueHighWaterBytes));
    text_.erase(0, http::kQueueHighWaterBytes);
    if (is_fully_buffered() && text_.empty()) call_->responder.finish();
  }

  // Adds documents until there is enough text for the next chunk. Writes the list's brackets
  // itself, so that only one document is in memory at a time.
  void fill_buffer() {
    while (text_.size() < http::kQueueHighWaterBytes && !is_fully_buffered()) {
      if (next_ == count_)
        text_ += "]\n";
      else
        text_ += (next_ > 0 ? "," : "") + json::print(document_(next_));
      ++next_;
    }
  }

  CallPtr call_;
  size_t count_;
  std::function<Json(size_t)> document_;
  size_t next_ = 0;   // document; count_: the end of the list
  std::string text_;  // not sent yet
};

}  // namespace

void reply_list(const CallPtr& call, size_t count, std::function<Json(size_t)> document) {
  std::make_shared<ListResponse>(call, count, std::move(document))->begin();
}

}  // namespace es::daemon::api
