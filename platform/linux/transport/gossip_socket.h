#pragma once
// GossipSocket: sends and receives gossip datagrams over UDP, encrypted with the cluster's gossip
// key. Datagrams that cannot be decrypted are counted and dropped. They come from outside the
// cluster, or from nodes that missed two rotations of the key.

#include <cstdint>
#include <functional>
#include <string_view>

#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/crypto/key_ring.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"

namespace es::transport {

class GossipSocket {
 public:
  // 1400 bytes with the seal. This avoids fragments, even inside VXLAN or WireGuard.
  static constexpr size_t kMaxPayloadBytes = 1372;

  struct Counters {
    uint64_t sent = 0, received = 0;
    uint64_t unreadable = 0;  // not sealed with one of our keys, or too long
  };
  // The payload is valid during the call. The socket must not be destroyed inside it.
  using OnDatagram = std::function<void(const SocketAddress& from, std::string_view payload)>;

  GossipSocket(loop::Loop& loop, crypto::KeyRing keys, OnDatagram on_datagram);
  GossipSocket(const GossipSocket&) = delete;
  GossipSocket& operator=(const GossipSocket&) = delete;

  // Port 0 selects a free port. Errors: kInvalid, kIo (the port is in use, or the address is not
  // ours).
  Result<SocketAddress> open(const SocketAddress& address);
  void set_keys(crypto::KeyRing keys) { keys_ = std::move(keys); }

  // Success means that the kernel accepted the datagram. Errors: kInvalid (not an IP address),
  // kLimit (payload too large), kUnavailable (not open), kIo.
  Status send(const SocketAddress& to, std::string_view payload);

  const Counters& counters() const { return counters_; }

 private:
  void on_received(ssize_t size, const char* bytes, const sockaddr* from, unsigned flags);

  loop::Loop& loop_;
  crypto::KeyRing keys_;
  OnDatagram on_datagram_;
  Counters counters_;
  loop::Handle<uv_udp_t> udp_;
};

}  // namespace es::transport
