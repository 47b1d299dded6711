#pragma once
// Detects corrupt and forged messages, which no Raft member can have sent in any state. Raft
// ignores them before it applies any other rule.

#include "core/raft/message.h"

namespace es::raft {

// Returns false for impossible terms and indexes, entries with a gap, entries whose term falls or
// is later than the message's, unknown kinds of entries, and invalid configurations.
bool is_valid(const Message& message);

}  // namespace es::raft
