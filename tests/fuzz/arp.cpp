// ARP packets: an accepted packet is encoded to the same bytes.

#include "core/model/arp.h"

#include "core/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto packet = es::parse_arp(bytes))
    ES_ASSERT(es::encode_arp(*packet) == bytes.substr(0, es::kArpPacketBytes));
  return 0;
}
