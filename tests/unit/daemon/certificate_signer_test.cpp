// How a node gets and stores a new certificate.

#include "services/daemon/member/certificate_signer.h"

#include <doctest.h>

#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <mutex>

#include "platform/linux/crypto/ca.h"

namespace es::daemon {

namespace {

constexpr WallTime kNow{1'800'000'000'000'000'000};
constexpr ports::CertificateValidity kDates{kNow, kNow + hours(24)};

// One node of a cluster. Its loop runs posted work only when the test says so.
struct SignerFixture {
  SignerFixture() {
    char name[] = "/tmp/edgeswarm-signer-XXXXXX";
    directory = mkdtemp(name);
    auto key = crypto::PrivateKey::generate();
    auto certificate = ca.sign(key.make_csr(), self, {kDates.not_before, kDates.not_after});
    auto identity = crypto::NodeIdentity::make(std::move(certificate).value(), std::move(key),
                                               {ca.certificate()});
    signer = std::make_unique<CertificateSigner>(
        std::move(identity).value(),
        [this](const crypto::NodeIdentity& renewed) { return renewed.save(directory); },
        [this](std::function<void()> work) {
          const std::lock_guard lock(mutex);
          posted = std::move(work);
          filled.notify_one();
        },
        [](const crypto::NodeIdentity&) { return Status(); });
  }
  ~SignerFixture() {
    signer.reset();
    std::filesystem::remove_all(directory);
  }

  std::string promotion() {
    const RootCa root{ca.certificate().der(), std::string(ca.key().to_pem().view())};
    PeerIdentity promoted = self;
    promoted.role = NodeRole::kManager;
    return signer->sign(signer->make_request(), promoted, kDates, root).value();
  }
  void turn() {
    std::unique_lock lock(mutex);
    filled.wait(lock, [this] { return posted != nullptr; });
    posted();
  }

  crypto::Ca ca = crypto::Ca::create(kNow);
  PeerIdentity self{ClusterId{{0, 1}}, NodeId{{0, 2}}, NodeRole::kWorker};
  std::string directory;
  std::mutex mutex;
  std::condition_variable filled;
  std::function<void()> posted;
  std::unique_ptr<CertificateSigner> signer;
};

}  // namespace

TEST_CASE("the old certificate stays in use until the new one is on the disk") {
  SignerFixture fixture;
  std::optional<Status> installed;
  fixture.signer->install(fixture.promotion(), NodeRole::kManager, {},
                          [&](Status status) { installed = std::move(status); });
  CHECK_FALSE(installed.has_value());
  CHECK(fixture.signer->role() == NodeRole::kWorker);
  fixture.turn();
  REQUIRE(installed.has_value());
  CHECK(installed->ok());
  CHECK(fixture.signer->role() == NodeRole::kManager);
  CHECK(crypto::NodeIdentity::load(fixture.directory)->self().role == NodeRole::kManager);
}

TEST_CASE("if the new certificate is invalid or cannot be stored, the old one stays") {
  SignerFixture fixture;
  std::optional<Status> installed;
  const auto keep = [&](Status status) { installed = std::move(status); };
  const std::string certificate = fixture.promotion();
  fixture.signer->install(certificate, NodeRole::kWorker, {}, keep);
  REQUIRE(installed.has_value());
  CHECK(installed->error().message == "the certificate is for another node or role");
  installed.reset();
  std::filesystem::remove_all(fixture.directory);
  fixture.signer->install(certificate, NodeRole::kManager, {}, keep);
  fixture.turn();
  REQUIRE(installed.has_value());
  CHECK(installed->error().code == Errc::kIo);
  CHECK(fixture.signer->role() == NodeRole::kWorker);
}

}  // namespace es::daemon
