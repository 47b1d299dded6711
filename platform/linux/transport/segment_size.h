#pragma once
// Small TCP segments, for paths that drop large packets without an ICMP error (black holes, RFC
// 2923 §2.1). See docs/internals/design/networks.md#connections.

#include "platform/linux/loop/handle.h"

namespace es::transport {

enum class SegmentSize {
  kPathMtu,  // as large as the kernel believes that the path allows
  kSmall,    // at most kSmallSegmentBytes, in both directions
};

// TCP's default (RFC 9293 §3.7.1), which makes IPv4 packets of 576 bytes.
constexpr int kSmallSegmentBytes = 536;

// Gives `tcp` a socket of this address family that uses small segments. The peer learns the size
// from the SYN, so only the side that dials can choose it. After an error, the connection uses
// normal segments. Pre: `tcp` has no socket yet.
void use_small_segments(const loop::Handle<uv_tcp_t>& tcp, int family);

}  // namespace es::transport
