// Certificates: only the signer decides who a node is, and parts that do not match are refused.

#include <doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/calendar.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"

namespace es::crypto {

namespace {

const WallTime kNow = to_wall_time({2026, 11, 20, 4, 30, 0});
const Validity kNinetyDays{kNow + hours(-1), kNow + hours(24 * 90)};

PeerIdentity random_identity(NodeRole role = NodeRole::kWorker) {
  OsRandom source;
  return {ClusterId::draw(source), NodeId::draw(source), role};
}

struct Directory {
  std::string path;
  Directory() {
    char name[] = "/tmp/es-identity-XXXXXX";
    path = mkdtemp(name);
  }
  ~Directory() { std::system(("rm -rf " + path).c_str()); }
};

}  // namespace

TEST_CASE("calendar: known dates both ways") {
  struct Case {
    std::string digits;
    int64_t seconds;
  };
  const Case cases[] = {{"19700101000000", 0},
                        {"19991231235959", 946'684'799},
                        {"20000229120000", 951'825'600},
                        {"20361120043302", 2'110'768'382},
                        {"20491231235959", 2'524'607'999},
                        {"21000301000000", 4'107'542'400}};
  for (const Case& c : cases) {
    CAPTURE(c.digits);
    const WallTime time{c.seconds * 1'000'000'000};
    CHECK(to_digits(time) == c.digits);
    const auto part = [&](size_t at, size_t size) {
      return std::stoi(std::string(c.digits).substr(at, size));
    };
    CHECK(to_wall_time(
              {part(0, 4), part(4, 2), part(6, 2), part(8, 2), part(10, 2), part(12, 2)}) == time);
  }
  CHECK(to_digits(WallTime{-5}) == "19700101000000");
  CHECK(to_digits(WallTime{INT64_MAX}) == "22001231235959");
  CHECK(to_wall_time({1950, 1, 1, 0, 0, 0}) == WallTime{0});
  CHECK(to_wall_time({9999, 12, 31, 23, 59, 59}) == to_wall_time({2200, 12, 31, 23, 59, 59}));
}

TEST_CASE("a CA is valid for twenty years and signs node certificates") {
  const Ca ca = Ca::create(kNow);
  const Certificate& root = ca.certificate();
  CHECK(root.is_ca());
  CHECK(root.is_signed_by(root));
  CHECK(root.validity().not_before == kNow + hours(-1));
  CHECK(root.validity().not_after == kNow + hours(24 * 365 * 20));
  CHECK_FALSE(root.identity().ok());

  const PrivateKey key = PrivateKey::generate();
  for (const NodeRole role : {NodeRole::kWorker, NodeRole::kManager}) {
    const PeerIdentity node = random_identity(role);
    const auto certificate = ca.sign(key.make_csr(), node, kNinetyDays);
    REQUIRE(certificate.ok());
    CHECK(certificate->identity().value() == node);
    CHECK(certificate->validity() == kNinetyDays);
    CHECK_FALSE(certificate->is_ca());
    CHECK(certificate->is_signed_by(root));
    CHECK(belongs_to(*certificate, key));
    CHECK_FALSE(belongs_to(*certificate, ca.key()));
    CHECK_FALSE(certificate->is_signed_by(Ca::create(kNow).certificate()));
    CHECK_FALSE(root.is_signed_by(*certificate));
  }
}

TEST_CASE("a board without a clock creates a CA and signs in 1970") {
  const Ca ca = Ca::create(WallTime{0});
  const auto certificate = ca.sign(PrivateKey::generate().make_csr(), random_identity(),
                                   {WallTime{0}, WallTime{} + hours(1)});
  REQUIRE(certificate.ok());
  CHECK(certificate->is_signed_by(ca.certificate()));
  CHECK(certificate->validity().not_before == WallTime{0});
}

TEST_CASE("PEM and DER keep certificates and keys") {
  const Ca ca = Ca::create(kNow);
  const Certificate& root = ca.certificate();
  const std::string both =
      "text before\n" + root.to_pem() + std::string(ca.key().to_pem().view()) + root.to_pem();
  const auto parsed = Certificate::parse_pem(both);
  REQUIRE(parsed.ok());
  CHECK(*parsed == std::vector{root, root});
  CHECK(Certificate::parse_der(root.der()).value() == root);
  CHECK(root.digest() == sha256(root.der()));

  const auto key = PrivateKey::parse(ca.key().to_pem().view());
  REQUIRE(key.ok());
  CHECK(Ca::load(root, key->copy()).ok());
  CHECK_FALSE(Ca::load(root, PrivateKey::generate()).ok());
}

TEST_CASE("invalid keys and certificates are refused with a clear error") {
  const Ca ca = Ca::create(kNow);
  const std::string der = ca.certificate().der();
  for (const std::string& bytes :
       {std::string(), std::string("nonsense"), der.substr(0, der.size() / 2),
        std::string(9000, 'x'), std::string("-----BEGIN CERTIFICATE-----\nAAAA")}) {
    CHECK_FALSE(Certificate::parse_der(bytes).ok());
    CHECK_FALSE(Certificate::parse_pem(bytes).ok());
    CHECK_FALSE(PrivateKey::parse(bytes).ok());
    CHECK_FALSE(ca.sign(bytes, random_identity(), kNinetyDays).ok());
  }
  CHECK_FALSE(ca.sign(PrivateKey::generate().make_csr(), random_identity(), {kNow, kNow}).ok());
  std::string many;
  for (int i = 0; i < 17; ++i) many += ca.certificate().to_pem();
  CHECK_FALSE(Certificate::parse_pem(many).ok());
}

TEST_CASE("every flipped bit in a CSR is detected") {
  const Ca ca = Ca::create(kNow);
  const PrivateKey key = PrivateKey::generate();
  const std::string request = key.make_csr();
  size_t accepted = 0;
  for (size_t bit = 0; bit < 8 * request.size(); bit += 3) {
    std::string changed = request;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
    const auto certificate = ca.sign(changed, random_identity(), kNinetyDays);
    // A flip in an unsigned part (an unused byte of the encoding) may pass, but never with another
    // key.
    if (certificate.ok()) CHECK(belongs_to(*certificate, key));
    accepted += certificate.ok() ? 1 : 0;
  }
  CHECK(accepted <= 4);
}

TEST_CASE("an identity is one file, private and whole") {
  const Directory directory;
  const Ca ca = Ca::create(kNow);
  const Ca next = Ca::create(kNow);
  const PrivateKey key = PrivateKey::generate();
  const PeerIdentity node = random_identity(NodeRole::kManager);
  const Certificate certificate = ca.sign(key.make_csr(), node, kNinetyDays).value();

  CHECK(NodeIdentity::load(directory.path).error().code == Errc::kNotFound);
  const auto identity =
      NodeIdentity::make(certificate, key.copy(), {next.certificate(), ca.certificate()});
  REQUIRE(identity.ok());
  REQUIRE(identity->save(directory.path).ok());
  struct stat info{};
  REQUIRE(stat((directory.path + "/node.pem").c_str(), &info) == 0);
  CHECK((info.st_mode & 0777) == 0600);

  const auto loaded = NodeIdentity::load(directory.path);
  REQUIRE(loaded.ok());
  CHECK(loaded->self() == node);
  CHECK(loaded->certificate() == certificate);
  CHECK(loaded->ca_certificates() == identity->ca_certificates());
  CHECK(loaded->issuer() == ca.certificate());
  CHECK(belongs_to(loaded->certificate(), loaded->key()));

  CHECK_FALSE(NodeIdentity::make(certificate, PrivateKey::generate(), {ca.certificate()}).ok());
  CHECK_FALSE(NodeIdentity::make(certificate, key.copy(), {next.certificate()}).ok());
  CHECK_FALSE(NodeIdentity::make(certificate, key.copy(), {}).ok());
  CHECK_FALSE(NodeIdentity::make(certificate, key.copy(), {certificate}).ok());

  REQUIRE(NodeIdentity::erase(directory.path).ok());
  REQUIRE(NodeIdentity::erase(directory.path).ok());
  CHECK_FALSE(NodeIdentity::load(directory.path).ok());
  REQUIRE(os::write_file_atomically(directory.path + "/node.pem", "not an identity", 0600).ok());
  CHECK(NodeIdentity::load(directory.path).error().code == Errc::kInvalid);
}

TEST_CASE("a secret is the whole file, up to a bound") {
  const Directory directory;
  const std::string path = directory.path + "/key";
  REQUIRE(os::write_file_atomically(path, "secret", 0600).ok());
  CHECK(read_secret(path, 6).value().view() == "secret");
  CHECK(read_secret(path, 5).error().code == Errc::kLimit);
}

}  // namespace es::crypto
