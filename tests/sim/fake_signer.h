#pragma once
// FakeSigner: certificates without cryptography. A certificate is its subject in plain bytes. The
// current one outlives the daemon, as the identity file does.

#include <optional>
#include <string>

#include "core/ports/signer.h"
#include "core/wire/codec.h"
#include "tests/sim/schedule.h"

namespace es::sim {

class FakeSigner final : public ports::Signer {
 public:
  // `board`: the board's number; it makes the key unique.
  FakeSigner(Schedule& schedule, size_t board) : schedule_(schedule), board_(board) {}

  Result<std::string> sign(const std::string& signing_request, const PeerIdentity& subject,
                           const ports::CertificateValidity& span, const RootCa&) override {
    if (!signing_request.starts_with(kRequest)) return invalid("no request for a certificate");
    ++signed_;
    Certificate made{subject, span.not_after};
    made.subject.valid_from = span.not_before;
    return wire::encode(made);
  }

  std::string make_request() override {
    asked_ = true;
    return std::string(kRequest) + " of board " + std::to_string(board_);
  }

  // The old certificate stays on the disk until the new one is there.
  void install(const std::string& certificate, NodeRole role, const std::vector<std::string>&,
               std::function<void(Status)> done) override {
    schedule_.after(kSaveTime,
                    [this, generation = generation_, certificate, role, done = std::move(done)] {
                      if (generation == generation_) done(take(certificate, role));
                    });
  }

  Status take(const std::string& certificate, NodeRole role) {
    if (!asked_) return invalid("this node did not request it");
    ES_TRY(const Certificate made, wire::decode<Certificate>(certificate));
    if (identity_ && made.subject.node != identity_->node) return invalid("it is for another node");
    if (made.subject.role != role) return invalid("it is for another role");
    asked_ = false;
    set_identity(made.subject, {made.subject.valid_from, made.not_after});
    return {};
  }

  // Differs on every board and in each call.
  std::string draw_secret(size_t bytes) override {
    std::string secret = (identity_ ? identity_->node.to_string() : "") + std::to_string(++drawn_);
    secret.insert(0, bytes, 's');
    return secret.substr(secret.size() - bytes);
  }

  ports::CertificateValidity validity() const override { return span_; }
  std::optional<NodeRole> role() const override {
    return identity_ ? std::optional(identity_->role) : std::nullopt;
  }

  // The identity that others see; nothing: this board has no certificate.
  const std::optional<PeerIdentity>& identity() const { return identity_; }
  // How many certificates it made for others.
  uint64_t signed_count() const { return signed_; }
  void set_identity(PeerIdentity identity, const ports::CertificateValidity& span = {}) {
    identity_ = identity;
    span_ = span;
  }
  void erase() { identity_.reset(); }
  // The key of a pending request exists only in memory.
  void daemon_died() {
    asked_ = false;
    ++generation_;
  }

 private:
  struct Certificate {
    PeerIdentity subject;
    WallTime not_after;

    static constexpr auto kFields = field_list(field(1, "Subject", &Certificate::subject),
                                               field(2, "NotAfter", &Certificate::not_after));
  };

  static constexpr std::string_view kRequest = "request";
  static constexpr Duration kSaveTime = milliseconds(20);

  Schedule& schedule_;
  size_t board_;
  uint64_t generation_ = 0;  // increases with each death of the daemon
  std::optional<PeerIdentity> identity_;
  ports::CertificateValidity span_;
  bool asked_ = false;
  uint64_t signed_ = 0;
  uint64_t drawn_ = 0;
};

}  // namespace es::sim
