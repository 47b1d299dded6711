#pragma once
// Each commit wears the cards of all managers. So what a node says about itself may cause only so many:
// its description, its lists, and new messages about tasks whose state stays the same. What exceeds the
// limit waits, and the latest of it is written (docs/internals/design/security.md#authorization).

#include "core/base/id.h"
#include "core/base/rate_limiter.h"

namespace es::node {

constexpr int kNodeWriteBurst = 24;
constexpr Duration kNodeWriteInterval = seconds(5);

struct WriteLimit : RateLimiter<NodeId> {
  WriteLimit() : RateLimiter(kNodeWriteBurst, kNodeWriteInterval) {}
};

}  // namespace es::node
