#include "core/node/message.h"

#include "core/wire/bytes.h"

namespace es::node {

CommandReply refusal_of(uint64_t request, const Error& error) {
  CommandReply refusal;
  refusal.request = request;
  refusal.error_code = static_cast<uint8_t>(error.code) + 1;
  refusal.error_message = error.message;
  refusal.error_reason = error.reason;
  return refusal;
}

wire::JoinReply ask_another(const wire::JoinRequest& request, std::string error) {
  wire::JoinReply refusal;
  refusal.request = request.request;
  refusal.error = std::move(error);
  refusal.ask_another = true;
  return refusal;
}

// The first field of a Message is a variant, which is encoded as one field. Both tags are in the
// first bytes.
std::optional<identity::MessageKind> kind_of(std::string_view message) {
  wire::Reader in(message);
  const auto outer = in.tag();
  if (!outer.ok() || outer->number != 1 || outer->type != wire::WireType::kBytes)
    return std::nullopt;
  auto body = in.sub();
  if (!body.ok()) return std::nullopt;
  const auto tag = body->tag();
  if (!tag.ok() || tag->number > UINT8_MAX) return std::nullopt;
  return static_cast<identity::MessageKind>(tag->number);
}

}  // namespace es::node
