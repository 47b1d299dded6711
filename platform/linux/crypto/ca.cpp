#include "platform/linux/crypto/ca.h"

#include <mbedtls/md.h>
#include <mbedtls/oid.h>
#include <mbedtls/pk.h>
#include <mbedtls/x509_csr.h>

#include <array>

#include "core/base/assert.h"
#include "core/base/base64.h"
#include "platform/linux/crypto/calendar.h"
#include "platform/linux/crypto/mbedtls.h"
#include "platform/linux/crypto/sha256.h"

namespace es::crypto {

namespace {

// As in SwarmKit.
constexpr int64_t kCaValidityYears = 20;
constexpr Duration kYear = hours(24 * 365);
// Bounds the parsing of untrusted input. Must exceed the 1 KiB that PrivateKey::make_csr() allows.
constexpr size_t kMaxCsrBytes = 4 * 1024;

using Csr = Owned<mbedtls_x509_csr, mbedtls_x509_csr_init, mbedtls_x509_csr_free>;
using CertificateWriter =
    Owned<mbedtls_x509write_cert, mbedtls_x509write_crt_init, mbedtls_x509write_crt_free>;

enum class Usage { kCa, kNode };

// RFC 5280 §4.1.2.2: a positive serial number of at most 20 octets. A random number needs no
// counter.
void set_serial(mbedtls_x509write_cert& writer) {
  std::array<unsigned char, 16> serial;
  fill_random(serial.data(), serial.size());
  serial[0] = static_cast<unsigned char>((serial[0] & 0x7f) | 0x40);
  ES_ASSERT(mbedtls_x509write_crt_set_serial_raw(&writer, serial.data(), serial.size()) == 0);
}

void set_extended_usage(mbedtls_x509write_cert& writer) {
  mbedtls_asn1_sequence client{}, server{};
  client.buf.tag = MBEDTLS_ASN1_OID;
  client.buf.p = reinterpret_cast<unsigned char*>(const_cast<char*>(MBEDTLS_OID_CLIENT_AUTH));
  client.buf.len = MBEDTLS_OID_SIZE(MBEDTLS_OID_CLIENT_AUTH);
  server.buf.tag = MBEDTLS_ASN1_OID;
  server.buf.p = reinterpret_cast<unsigned char*>(const_cast<char*>(MBEDTLS_OID_SERVER_AUTH));
  server.buf.len = MBEDTLS_OID_SIZE(MBEDTLS_OID_SERVER_AUTH);
  server.next = &client;
  ES_ASSERT(mbedtls_x509write_crt_set_ext_key_usage(&writer, &server) == 0);
}

Certificate sign_certificate(const std::string& subject, mbedtls_pk_context* subject_key,
                             const PrivateKey& issuer_key, Validity validity, Usage usage) {
  const bool is_ca = usage == Usage::kCa;
  const PsaGuard psa;
  CertificateWriter writer;
  mbedtls_x509write_cert& native = writer.native;
  mbedtls_x509write_crt_set_version(&native, MBEDTLS_X509_CRT_VERSION_3);
  mbedtls_x509write_crt_set_md_alg(&native, MBEDTLS_MD_SHA256);
  set_serial(native);
  mbedtls_x509write_crt_set_subject_key(&native, subject_key);
  mbedtls_x509write_crt_set_issuer_key(&native, issuer_key.native());
  ES_ASSERT(mbedtls_x509write_crt_set_subject_name(&native, subject.c_str()) == 0);
  ES_ASSERT(mbedtls_x509write_crt_set_issuer_name(
                &native, ("CN=" + std::string(kCaCommonName)).c_str()) == 0);
  ES_ASSERT(mbedtls_x509write_crt_set_validity(&native, to_digits(validity.not_before).c_str(),
                                               to_digits(validity.not_after).c_str()) == 0);
  // The CA signs only node certificates, never another CA (path length 0).
  ES_ASSERT(mbedtls_x509write_crt_set_basic_constraints(&native, is_ca ? 1 : 0, is_ca ? 0 : -1) ==
            0);
  const unsigned bits = is_ca ? MBEDTLS_X509_KU_KEY_CERT_SIGN : MBEDTLS_X509_KU_DIGITAL_SIGNATURE;
  ES_ASSERT(mbedtls_x509write_crt_set_key_usage(&native, bits) == 0);
  if (!is_ca) set_extended_usage(native);
  std::array<unsigned char, 2048> buffer;
  const int size = with_random(mbedtls_x509write_crt_der, &native, buffer.data(), buffer.size());
  ES_ASSERT(size > 0);
  return Certificate::parse_der(std::string(buffer.end() - size, buffer.end())).value();
}

std::string subject_of(const PeerIdentity& identity) {
  const char* unit = identity.role == NodeRole::kManager ? "swarm-manager" : "swarm-worker";
  return "O=" + base36_encode(identity.cluster.bits, kIdLength) + ",OU=" + unit +
         ",CN=" + identity.node.to_string();
}

// PKCS#10 (RFC 2986 §3): the signature of the CSR proves that its sender has the key. mbedTLS
// parses this signature but does not check it.
bool proves_possession(mbedtls_x509_csr& csr) {
  std::array<unsigned char, MBEDTLS_MD_MAX_SIZE> hash;
  const mbedtls_md_type_t kind = csr.MBEDTLS_PRIVATE(sig_md);
  const mbedtls_md_info_t* info = mbedtls_md_info_from_type(kind);
  if (info == nullptr || mbedtls_md(info, csr.cri.p, csr.cri.len, hash.data()) != 0) return false;
  return mbedtls_pk_verify(&csr.pk, kind, hash.data(), mbedtls_md_get_size(info),
                           csr.MBEDTLS_PRIVATE(sig).p, csr.MBEDTLS_PRIVATE(sig).len) == 0;
}

}  // namespace

Ca Ca::create(WallTime now) {
  PrivateKey key = PrivateKey::generate();
  const Validity validity{now + hours(-1), now + kYear * kCaValidityYears};
  Certificate certificate =
      sign_certificate("CN=" + std::string(kCaCommonName), key.native(), key, validity, Usage::kCa);
  return Ca(std::move(certificate), std::move(key));
}

Result<Ca> Ca::load(Certificate certificate, PrivateKey key) {
  if (!certificate.is_ca()) return invalid("this is not a CA certificate");
  if (!belongs_to(certificate, key))
    return invalid("the CA key does not belong to its certificate");
  return Ca(std::move(certificate), std::move(key));
}

Result<Certificate> Ca::sign(std::string_view csr_der, const PeerIdentity& identity,
                             Validity validity) const {
  ES_ASSERT(!identity.node.empty());
  if (csr_der.size() > kMaxCsrBytes) return invalid("a certificate request is larger than 4 KiB");
  if (validity.not_after <= validity.not_before)
    return invalid("a certificate cannot end before it begins");
  const PsaGuard psa;
  Csr csr;
  const int code = mbedtls_x509_csr_parse_der(&csr.native, data_of(csr_der), csr_der.size());
  if (code != 0) return mbedtls_failure(Errc::kInvalid, "this is not a certificate request", code);
  if (!is_p256(csr.native.pk))
    return invalid("a certificate request has a key that is not on the curve P-256");
  if (!proves_possession(csr.native))
    return invalid("a certificate request is not signed with its own key");

  return sign_certificate(subject_of(identity), &csr.native.pk, key_, validity, Usage::kNode);
}

bool belongs_to(const Certificate& certificate, const PrivateKey& key) {
  const PsaGuard psa;
  X509 parsed;
  ES_ASSERT(parsed.add_der(certificate.der()) == 0);
  return with_random(mbedtls_pk_check_pair, &parsed.native.pk, key.native()) == 0;
}

std::string manager_proof(const std::string& ca_key_pem) {
  return base64(view(sha256("manager proof\n" + ca_key_pem)));
}

}  // namespace es::crypto
