#pragma once
// Envelope: the content of a link between two nodes: messages of the core, and images,
// streams, readings, the history of problems and relayed envelopes, which the core does not process.

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/identity/authorization.h"
#include "core/node/message.h"
#include "core/wire/clock.h"
#include "core/wire/image_exchange.h"
#include "core/wire/problem_history.h"
#include "core/wire/readings.h"
#include "core/wire/relay.h"
#include "core/wire/task_stream.h"

namespace es::driver {

// Add alternatives only at the end, because their numbers are their positions.
struct Envelope {
  std::variant<node::Message, wire::ImageSearch, wire::ImagePoll, wire::ImageOffers,
               wire::BlobRequest, wire::BlobChunk, wire::RelayRequest, wire::Relayed,
               wire::StreamInput, wire::StreamOutput, wire::ReadingsRequest, wire::ReadingsReply,
               wire::PassStream, wire::HistorySync, wire::SetClock>
      content;

  static constexpr auto kFields = field_list(field(1, "Content", &Envelope::content));
};

// Compiled once, because the codec of all messages has half a megabyte.
std::string encode(const Envelope& envelope);

// Reads the kind from the first bytes of an encoded envelope. Returns nothing if they do not belong
// to one.
std::optional<identity::MessageKind> kind_of(std::string_view envelope);

// Decodes an envelope within the limits for bytes and memory of that kind. Errors: kCorrupt, also
// if it contains another kind; kLimit.
Result<Envelope> decode_as(identity::MessageKind kind, std::string_view envelope);

}  // namespace es::driver
