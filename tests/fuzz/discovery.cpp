// The datagrams of discovery, which any host of the LAN can send. What is read can be written again.

#include "platform/linux/transport/discovery_message.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::transport;
  std::string datagram(es::fuzz::Input(data, size).view());
  for (int padded = 0; padded < 2; ++padded, datagram.resize(kDiscoverySize)) {
    if (const auto query = decode_query(datagram))
      ES_ASSERT(decode_query(encode_query(*query))->nonce == query->nonce);
    if (const auto reply = decode_reply(datagram))
      ES_ASSERT(encode_reply(*reply).size() == kDiscoverySize);
  }
  return 0;
}
