#include "platform/linux/transport/join_call.h"

namespace es::transport {

namespace {

Errc error_of(CloseKind kind) {
  if (kind == CloseKind::kRefused) return Errc::kUnauthorized;
  return kind == CloseKind::kProtocol ? Errc::kCorrupt : Errc::kUnavailable;
}

}  // namespace

JoinCall::JoinCall(loop::Loop& loop, const SocketAddress& manager, const crypto::Digest& ca_digest,
                   std::string request, Duration timeout, Done<std::string> done)
    : loop_(loop),
      manager_(manager),
      done_(std::move(done)),
      deadline_(loop,
                [this] { end(Error{Errc::kTimeout, manager_.to_string() + " does not reply"}); }),
      report_(loop,
              [this] {
                const Done<std::string> report = done_;
                report(*std::move(result_));
              }),
      transport_(
          loop, {},
          {.on_open = [](const Opened&) {},
           .on_message = [this](ConnectionId, std::string_view reply) { end(std::string(reply)); },
           .on_closed =
               [this](ConnectionId, const Closed& closed) {
                 end(Error{error_of(closed.kind), manager_.to_string() + ": " + closed.reason});
               }},
          Logger()) {
  deadline_.after(timeout);
  if (request.size() > kMaxUnauthenticatedFrameBytes) {
    end(over_limit("the request is larger than 16 KiB"));
    return;
  }
  const ConnectionId id =
      transport_.dial(manager, {.ca_digest = ca_digest, .segment_size = SegmentSize::kSmall});
  // on_closed reports a dial that failed at once.
  (void)transport_.send(id, std::move(request));
}

void JoinCall::end(Result<std::string> result) {
  if (result_) return;
  result_ = std::move(result);
  deadline_.cancel();
  report_.at(loop_.now());
}

}  // namespace es::transport
