#include "services/shared/http/responder.h"

#include <utility>

#include "core/base/assert.h"

namespace es::http {

PendingResponse::~PendingResponse() {
  if (exchange != nullptr) exchange->abandon();
}

void Responder::send(Response response) const {
  ES_ASSERT(!pending_->started);
  for (const Header& header : pending_->added_headers) response.headers.push_back(header);
  if (Exchange* exchange = std::exchange(pending_->exchange, nullptr))
    exchange->send(std::move(response));
}

void Responder::start(int status, Headers headers) const {
  ES_ASSERT(!pending_->started);
  if (gone()) return;
  pending_->started = true;
  for (const Header& header : pending_->added_headers) headers.push_back(header);
  pending_->exchange->start(status, std::move(headers));
}

void Responder::write(std::string_view chunk) const {
  if (gone() || chunk.empty()) return;
  ES_ASSERT(pending_->started);
  pending_->exchange->write(chunk);
}

// Destroys the callbacks, because they may own the owner of this responder.
void Responder::finish() const {
  ES_ASSERT(pending_->started || gone());
  const auto gone = std::exchange(pending_->gone_callback, nullptr);
  const auto drained = std::exchange(pending_->drained_callback, nullptr);
  if (Exchange* exchange = std::exchange(pending_->exchange, nullptr)) exchange->finish();
}

void Responder::abort() const {
  if (!gone()) pending_->exchange->abandon();
}

Hijacked Responder::hijack() const { return gone() ? Hijacked() : pending_->exchange->hijack(); }

void Responder::pass_input(os::FileHandle to) const {
  if (!gone()) pending_->exchange->pass_input(std::move(to));
}

size_t Responder::queued_bytes() const { return gone() ? 0 : pending_->exchange->queued_bytes(); }

void Responder::pause_body(bool paused) const {
  if (!gone()) pending_->exchange->pause_body(paused);
}

}  // namespace es::http
