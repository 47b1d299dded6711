// The packets that the raw sockets of data path probes receive, which anybody on the LAN can send.
// A packet answers at most one probe.

#include "core/base/assert.h"
#include "platform/linux/dataplane/icmp_echo.h"
#include "platform/linux/dataplane/tcp_syn.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::dataplane;
  const std::string_view packet(reinterpret_cast<const char*>(data), size);
  ES_ASSERT(!echo_reply_source(packet, 0) || !echo_reply_source(packet, 1));
  ES_ASSERT(!syn_reply_source(packet, 0) || !syn_reply_source(packet, UINT32_MAX));
  return 0;
}
