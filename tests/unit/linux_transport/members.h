#pragma once
// Helpers for all tests in this directory: clusters, their nodes, and a control port that records
// its events.

#include <doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/calendar.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/transport/tls_transport.h"

namespace es::transport::test {

inline const WallTime kCreatedAt = crypto::to_wall_time({2026, 11, 20, 0, 0, 0});

struct Cluster {
  crypto::Ca ca = crypto::Ca::create(kCreatedAt);
  ClusterId id;

  Cluster() {
    crypto::OsRandom source;
    id = ClusterId::draw(source);
  }

  crypto::NodeIdentity member(NodeRole role = NodeRole::kWorker,
                              crypto::Validity validity = {kCreatedAt,
                                                           kCreatedAt + hours(24 * 90)}) const {
    crypto::OsRandom source;
    return member({id, NodeId::draw(source), role}, validity);
  }
  crypto::NodeIdentity member(const PeerIdentity& who, crypto::Validity validity) const {
    crypto::PrivateKey key = crypto::PrivateKey::generate();
    auto certificate = ca.sign(key.make_csr(), who, validity);
    REQUIRE(certificate.ok());
    auto identity = crypto::NodeIdentity::make(*certificate, std::move(key), {ca.certificate()});
    REQUIRE(identity.ok());
    return std::move(identity).value();
  }
};

inline bool soon(loop::Loop& loop, const std::function<bool()>& condition,
                 Duration timeout = seconds(10)) {
  return loop.run_until(loop.now() + timeout, condition);
}

struct Port {
  std::vector<Opened> opened;
  std::vector<std::pair<ConnectionId, std::string>> messages;
  std::vector<std::pair<ConnectionId, Closed>> closed;
  std::vector<std::string> log;
  std::function<void(ConnectionId, std::string_view)> handler;
  TlsTransport transport;
  SocketAddress address;

  explicit Port(loop::Loop& loop, TlsTransport::Limits limits = {})
      : transport(
            loop, limits,
            {.on_open = [this](const Opened& one) { opened.push_back(one); },
             .on_message =
                 [this](ConnectionId id, std::string_view payload) {
                   messages.emplace_back(id, payload);
                   if (handler) handler(id, payload);
                 },
             .on_closed = [this](ConnectionId id,
                                 const Closed& why) { closed.emplace_back(id, why); }},
            Logger([this](const LogRecord& record) { log.push_back(format_log_record(record)); },
                   "transport")) {}

  Port(loop::Loop& loop, const crypto::NodeIdentity& identity, TlsTransport::Limits limits = {})
      : Port(loop, limits) {
    REQUIRE(transport.set_identity(identity).ok());
    auto bound = transport.listen({"127.0.0.1", 0});
    REQUIRE(bound.ok());
    address = *bound;
  }

  const Closed& end_of(ConnectionId id) const {
    for (const auto& [closed_id, why] : closed) {
      if (closed_id == id) return why;
    }
    static const Closed kNone{CloseKind::kByUs, "still open"};
    return kNone;
  }
};

}  // namespace es::transport::test
