#include "platform/linux/crypto/certificate.h"

#include <mbedtls/oid.h>
#include <mbedtls/pem.h>

#include <array>
#include <optional>

#include "core/base/assert.h"
#include "platform/linux/crypto/calendar.h"
#include "platform/linux/crypto/mbedtls.h"

namespace es::crypto {

namespace {

constexpr const char* kHeader = "-----BEGIN CERTIFICATE-----\n";
constexpr const char* kFooter = "-----END CERTIFICATE-----\n";
// Must exceed what node.pem holds: the node's certificate and up to four CA certificates.
constexpr size_t kMaxPemCertificates = 16;

WallTime wall_time(const mbedtls_x509_time& t) {
  return to_wall_time({t.year, t.mon, t.day, t.hour, t.min, t.sec});
}

// The value of the attribute of this kind; nothing if it is missing or occurs more than once.
std::optional<std::string_view> attribute(const mbedtls_x509_name& subject, std::string_view oid) {
  std::optional<std::string_view> value;
  for (const mbedtls_x509_name* name = &subject; name != nullptr; name = name->next) {
    if (view(name->oid) != oid) continue;
    if (value) return std::nullopt;
    value = view(name->val);
  }
  return value;
}

std::optional<NodeRole> role_of(std::string_view unit) {
  if (unit == "swarm-worker") return NodeRole::kWorker;
  if (unit == "swarm-manager") return NodeRole::kManager;
  return std::nullopt;
}

}  // namespace

Result<PeerIdentity> identity_of(const mbedtls_x509_crt& certificate) {
  const Error malformed{Errc::kUnauthorized,
                        "the certificate does not name a node, its role and its cluster"};
  const auto cluster_text = attribute(certificate.subject, MBEDTLS_OID_AT_ORGANIZATION);
  const auto unit = attribute(certificate.subject, MBEDTLS_OID_AT_ORG_UNIT);
  const auto node_text = attribute(certificate.subject, MBEDTLS_OID_AT_CN);
  if (!cluster_text || !unit || !node_text) return malformed;
  const auto cluster = ClusterId::parse(*cluster_text);
  const auto node = NodeId::parse(*node_text);
  const auto role = role_of(*unit);
  if (!cluster || !node || !role || node->empty()) return malformed;
  return PeerIdentity{*cluster, *node, *role, wall_time(certificate.valid_from)};
}

Result<Certificate> Certificate::parse_der(std::string_view der) {
  if (der.size() > kMaxBytes) return invalid("a certificate is larger than 8 KiB");
  X509 parsed;
  const int code = parsed.add_der(der);
  if (code != 0) return mbedtls_failure(Errc::kInvalid, "this is not a certificate", code);
  Certificate certificate;
  certificate.der_ = view(parsed.native.raw);
  certificate.subject_ = view(parsed.native.subject_raw);
  certificate.public_key_ = view(parsed.native.pk_raw);
  certificate.validity_ = {wall_time(parsed.native.valid_from), wall_time(parsed.native.valid_to)};
  certificate.is_ca_ = mbedtls_x509_crt_get_ca_istrue(&parsed.native) == 1;
  return certificate;
}

Result<std::vector<Certificate>> Certificate::parse_pem(std::string_view text) {
  std::vector<Certificate> found;
  std::string rest(text);  // mbedTLS wants the terminating zero
  while (rest.find("-----BEGIN CERTIFICATE-----") != std::string::npos) {
    if (found.size() == kMaxPemCertificates)
      return invalid("more than 16 certificates in one text");
    Owned<mbedtls_pem_context, mbedtls_pem_init, mbedtls_pem_free> block;
    size_t used = 0;
    const int code = mbedtls_pem_read_buffer(
        &block.native, "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----",
        reinterpret_cast<const unsigned char*>(rest.c_str()), nullptr, 0, &used);
    if (code != 0) return mbedtls_failure(Errc::kInvalid, "this is not a certificate", code);
    size_t size = 0;
    const unsigned char* bytes = mbedtls_pem_get_buffer(&block.native, &size);
    ES_TRY(Certificate certificate, parse_der({reinterpret_cast<const char*>(bytes), size}));
    found.push_back(std::move(certificate));
    rest.erase(0, used);
  }
  if (found.empty()) return invalid("no certificate in this text");
  return found;
}

std::string Certificate::to_pem() const {
  std::array<unsigned char, 2 * kMaxBytes> buffer;
  size_t size = 0;
  ES_ASSERT(mbedtls_pem_write_buffer(kHeader, kFooter, data_of(der_), der_.size(), buffer.data(),
                                     buffer.size(), &size) == 0);
  return {reinterpret_cast<const char*>(buffer.data()), size - 1};  // without the terminating zero
}

Result<PeerIdentity> Certificate::identity() const {
  X509 parsed;
  ES_ASSERT(parsed.add_der(der_) == 0);
  return identity_of(parsed.native);
}

bool Certificate::is_signed_by(const Certificate& ca) const {
  const PsaGuard psa;
  X509 self, other;
  ES_ASSERT(self.add_der(der_) == 0 && other.add_der(ca.der_) == 0);
  uint32_t flags = 0;
  constexpr uint32_t kDates = MBEDTLS_X509_BADCERT_EXPIRED | MBEDTLS_X509_BADCERT_FUTURE;
  const int code = mbedtls_x509_crt_verify(&self.native, &other.native, nullptr, nullptr, &flags,
                                           nullptr, nullptr);
  const bool verified = code == 0 || code == MBEDTLS_ERR_X509_CERT_VERIFY_FAILED;
  return verified && (flags & ~kDates) == 0;
}

}  // namespace es::crypto
