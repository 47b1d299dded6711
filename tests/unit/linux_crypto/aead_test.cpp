// Encryption: published test vectors, round trips, and changed messages, which never decrypt.

#include <doctest.h>

#include <string>
#include <thread>
#include <vector>

#include "core/base/id.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/hpke.h"
#include "platform/linux/crypto/key_ring.h"
#include "platform/linux/crypto/keyed_hash.h"
#include "platform/linux/crypto/private_key.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/crypto/secret.h"
#include "platform/linux/crypto/sha256.h"

namespace es::crypto {

namespace {

std::string from_hex(std::string_view hex) {
  std::string bytes;
  for (size_t i = 0; i + 1 < hex.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
  }
  return bytes;
}

Nonce nonce_from_hex(std::string_view hex) {
  const std::string bytes = from_hex(hex);
  Nonce nonce{};
  std::copy(bytes.begin(), bytes.end(), nonce.begin());
  return nonce;
}

}  // namespace

TEST_CASE("AEAD agrees with the published vectors") {
  struct Case {
    const char* name;
    Cipher cipher;
    const char *key, *nonce, *associated, *plain, *sealed;
  };
  const Case cases[] = {
      {"RFC 8439 section 2.8.2", Cipher::kChaCha20Poly1305,
       "808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9f",
       "070000004041424344454647", "50515253c0c1c2c3c4c5c6c7",
       "4c616469657320616e642047656e746c656d656e206f6620746865"
       "20636c617373206f66202739393a204966204920636f756c64206f"
       "6666657220796f75206f6e6c79206f6e652074697020666f722074"
       "6865206675747572652c2073756e73637265656e20776f756c6420"
       "62652069742e",
       "d31a8d34648e60db7b86afbc53ef7ec2a4aded51296e08fea9e2b5"
       "a736ee62d63dbea45e8ca9671282fafb69da92728b1a71de0a9e06"
       "0b2905d6a5b67ecd3b3692ddbd7f2d778b8c9803aee328091b58fa"
       "b324e4fad675945585808b4831d7bc3ff4def08e4b7a9de576d265"
       "86cec64b61161ae10b594f09e26a7e902ecbd0600691"},
      {"GCM specification, test case 2", Cipher::kAes128Gcm, "00000000000000000000000000000000",
       "000000000000000000000000", "", "00000000000000000000000000000000",
       "0388dace60b6a392f328c2b971b2fe78ab6e47d42cec13bdf53a67b21257bddf"},
      {"GCM specification, test case 4", Cipher::kAes128Gcm, "feffe9928665731c6d6a8f9467308308",
       "cafebabefacedbaddecaf888", "feedfacedeadbeeffeedfacedeadbeefabaddad2",
       "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c30"
       "3d8a318a721c3c0c95956809532fcf0e2449a6b525b16aedf5aa0d"
       "e657ba637b39",
       "42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e"
       "2329aca12e21d514b25466931c7d8f6a5aac84aa051ba30b396a0a"
       "ac973d58e0915bc94fbc3221a5db94fae95ae7121a47"},
  };
  for (const Case& c : cases) {
    CAPTURE(c.name);
    const auto key = Aead::make(c.cipher, from_hex(c.key));
    REQUIRE(key.ok());
    const std::string sealed =
        key->seal_with(nonce_from_hex(c.nonce), from_hex(c.plain), from_hex(c.associated));
    CHECK(sealed == from_hex(c.nonce) + from_hex(c.sealed));
    const auto plain = key->open(sealed, from_hex(c.associated));
    REQUIRE(plain.ok());
    CHECK(*plain == from_hex(c.plain));
  }
}

TEST_CASE("an encrypted message only decrypts unchanged") {
  for (const Cipher cipher : {Cipher::kChaCha20Poly1305, Cipher::kAes128Gcm}) {
    const auto key = Aead::make(cipher, random_bytes(key_size(cipher)));
    const auto other = Aead::make(cipher, random_bytes(key_size(cipher)));
    REQUIRE(key.ok());
    REQUIRE(other.ok());
    for (const size_t size : {0, 1, 15, 16, 17, 1400, 70'000}) {
      CAPTURE(size);
      const std::string plain = random_bytes(size);
      const std::string sealed = key->seal(plain, "page 7");
      CHECK(sealed.size() == size + kSealOverhead);
      CHECK(key->open(sealed, "page 7").value() == plain);
      CHECK(key->seal(plain, "page 7") != sealed);
      CHECK_FALSE(key->open(sealed, "page 8").ok());
      CHECK_FALSE(other->open(sealed, "page 7").ok());
      CHECK_FALSE(key->open(sealed + "x", "page 7").ok());
      CHECK_FALSE(key->open(std::string_view(sealed).substr(1), "page 7").ok());
    }
    const std::string sealed = key->seal("forty-two bytes of something worth hiding", "");
    for (size_t bit = 0; bit < 8 * sealed.size(); ++bit) {
      std::string changed = sealed;
      changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
      CHECK_FALSE(key->open(changed, "").ok());
    }
    for (size_t size = 0; size < sealed.size(); ++size)
      CHECK_FALSE(key->open(sealed.substr(0, size), "").ok());
  }
}

TEST_CASE("a key of a wrong size is refused") {
  for (const size_t size : {0, 15, 17, 24, 31, 33}) {
    CHECK_FALSE(Aead::make(Cipher::kChaCha20Poly1305, random_bytes(size)).ok());
    CHECK_FALSE(Aead::make(Cipher::kAes128Gcm, random_bytes(size)).ok());
  }
}

TEST_CASE("a key ring encrypts with the newest key and decrypts with all") {
  const std::string old_key = random_bytes(16), new_key = random_bytes(16);
  const auto before = KeyRing::make({old_key});
  const auto during = KeyRing::make({new_key, old_key});
  const auto after = KeyRing::make({new_key});
  REQUIRE(before.ok());
  REQUIRE(during.ok());
  REQUIRE(after.ok());
  CHECK(during->open(before->seal("ping", "a"), "a").value() == "ping");
  CHECK(after->open(during->seal("ping", "a"), "a").value() == "ping");
  CHECK_FALSE(after->open(before->seal("ping", "a"), "a").ok());
  CHECK_FALSE(before->open(during->seal("ping", "a"), "a").ok());
  CHECK_FALSE(during->open(during->seal("ping", "a"), "b").ok());
  CHECK_FALSE(KeyRing::make({}).ok());
  CHECK_FALSE(KeyRing::make({old_key, old_key, old_key, old_key}).ok());
  CHECK_FALSE(KeyRing::make({"short"}).ok());
}

TEST_CASE("SHA-256 at once and in chunks") {
  CHECK(to_hex(sha256("")) == "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  CHECK(to_hex(sha256("abc")) ==
        "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  const std::string bytes = random_bytes(1000);
  Sha256 stream;
  for (size_t at = 0; at < bytes.size(); at += 77)
    stream.add(std::string_view(bytes).substr(at, 77));
  CHECK(stream.finish() == sha256(bytes));
  CHECK(digest_from(view(sha256("abc"))) == sha256("abc"));
  CHECK_FALSE(digest_from("short").has_value());
}

TEST_CASE("a secret can be moved and truncated") {
  Secret secret(std::string_view("open sesame"));
  Secret moved = std::move(secret);
  CHECK(moved.view() == "open sesame");
  moved.truncate(4);
  CHECK(moved.view() == "open");
  moved = Secret(std::string_view("other"));
  CHECK(moved.view() == "other");
}

TEST_CASE("random bytes do not repeat") {
  CHECK(random_bytes(32) != random_bytes(32));
  OsRandom source;
  CHECK(NodeId::draw(source) != NodeId::draw(source));
}

TEST_CASE("a derived key depends on its parent, salt and purpose, and on nothing else") {
  const Aead parent = Aead::make(Cipher::kChaCha20Poly1305, random_bytes(32)).value();
  const Aead other = Aead::make(Cipher::kChaCha20Poly1305, random_bytes(32)).value();
  const std::string sealed = parent.derive("salt", "purpose").seal("text", "");
  CHECK(parent.derive("salt", "purpose").open(sealed, "").value() == "text");
  CHECK_FALSE(parent.open(sealed, "").ok());
  CHECK_FALSE(other.derive("salt", "purpose").open(sealed, "").ok());
  CHECK_FALSE(parent.derive("pepper", "purpose").open(sealed, "").ok());
  CHECK_FALSE(parent.derive("salt", "another").open(sealed, "").ok());
}

// Stores on disk depend on these keys, which Python's hmac has computed.
TEST_CASE("a derived key is that of HKDF-SHA256, also without a salt") {
  const Aead parent = Aead::make(Cipher::kChaCha20Poly1305, std::string(32, 'k')).value();
  for (const auto& [salt, key] :
       {std::pair("salt", "40f93b9899179e50947f30ffcd3151ebf8c817c42e622b6fc887a1a8b4e1299a"),
        {"", "296478cd3c002b88a5006ea86624ccc8a72dc8073c98171cb6f039011850ab69"}}) {
    const Aead expected = Aead::make(Cipher::kChaCha20Poly1305, from_hex(key)).value();
    CHECK(expected.open(parent.derive(salt, "purpose").seal("text", ""), "").ok());
  }
}

TEST_CASE("several threads hold and use hundreds of keys") {
  const auto use_keys = [] {
    const PrivateKey signer = PrivateKey::generate();
    std::vector<Aead> keys;
    for (int i = 0; i < 3'000; ++i) {
      if (i % 300 == 0) keys.clear();
      keys.push_back(Aead::make(Cipher::kChaCha20Poly1305, random_bytes(32))->derive("a", "b"));
      CHECK(keys.back().open(keys.back().seal("text", ""), "").ok());
    }
    CHECK(verify_signature(signer.public_key(), "text", signer.sign("text")));
  };
  const std::jthread first(use_keys), second(use_keys), third(use_keys);
}

TEST_CASE("the keyed hash is Poly1305 in every build") {
  const auto hash_of = [](std::string_view key, std::string_view bytes) {
    const KeyedHash hash = keyed_hash(key, bytes);
    return std::string(hash.begin(), hash.end());
  };
  // RFC 8439 §2.5.2, and vector 5 of appendix A.3, whose sum exceeds the modulus.
  CHECK(hash_of(from_hex("85d6be7857556d337f4452fe42d506a80103808afb0db2fd4abff6af4149f51b"),
                "Cryptographic Forum Research Group") == from_hex("a8061dc1305136c6c22b8baf"));
  CHECK(hash_of("\2" + std::string(31, '\0'), std::string(16, '\xff')) ==
        from_hex("030000000000000000000000"));
  // This answer was computed with Python's integers. Bytes of all ones cause the most carries.
  std::string all;
  for (size_t size = 0; size < 300; ++size) {
    all += hash_of(view(sha256(all)), all.substr(0, size));
    all += hash_of(std::string(32, '\xff'), std::string(size, '\xff'));
  }
  CHECK(to_hex(sha256(all)) == "2e746d166887d5cd55f70e4df748f9d14f32bb62dc14dfbddd1443b4009cb0c2");
}

TEST_CASE("HPKE gives the test vector of RFC 9180, A.5.1") {
  const std::string recipient =
      from_hex("a4d1c55836aa30f9b3fbb6ac98d338c877c2867dd3a77396d13f68d3ab150d3b");  // skRm
  const std::string ephemeral =
      from_hex("7550253e1147aae48839c1f8af80d2770fb7a4c763afe7d0afa7e0f42a5b3689");  // skEm
  const std::string public_key = from_hex(
      "04a697bffde9405c992883c5c439d6cc358170b51af72812333b015621dc0f40ba"
      "d9bb726f68a5c013806a790ec716ab8669f84f6b694596c2987cf35baba2a006");
  // This is `enc`, and `ct` of the sequence number 0.
  const std::string sealed = from_hex(
      "04c07836a0206e04e31d8ae99bfd549380b072a1b1b82e563c935c095827824fc1"
      "559eac6fb9e3c70cd3193968994e7fe9781aa103f5b50e934b5b2f387e381291"
      "6469c41c5c81d3aa85432531ecf6460ec945bde1eb428cb2fedf7a29f5a685b4ccb0d057f03ea2952a27bb458b");
  const hpke::Binding binding{"Ode on a Grecian Urn", "Count-0"};
  const std::string plain = "Beauty is truth, truth beauty";
  CHECK(hpke::public_key_of(recipient).value() == public_key);
  CHECK(hpke::seal(public_key, binding, plain, ephemeral).value() == sealed);
  CHECK(hpke::open(recipient, binding, sealed).value() == plain);
}

TEST_CASE("HPKE opens only an unchanged message, with its key and its binding") {
  const std::string key = hpke::generate_private_key();
  const std::string public_key = hpke::public_key_of(key).value();
  const std::string sealed = hpke::seal(public_key, {"a"}, "hush").value();
  CHECK(sealed != hpke::seal(public_key, {"a"}, "hush").value());
  CHECK(hpke::open(key, {"a"}, sealed).value() == "hush");
  CHECK_FALSE(hpke::open(key, {"b"}, sealed).ok());
  CHECK_FALSE(hpke::open(hpke::generate_private_key(), {"a"}, sealed).ok());
  for (size_t i = 0; i < sealed.size(); ++i) {
    std::string changed = sealed;
    changed[i] ^= 1;
    CHECK_FALSE(hpke::open(key, {"a"}, changed).ok());
    CHECK_FALSE(hpke::open(key, {"a"}, sealed.substr(0, i)).ok());
  }
}

TEST_CASE("HPKE refuses scalars and points that are not of the curve") {
  for (const std::string& scalar : {std::string(), std::string(32, '\0'), std::string(32, '\xff'),
                                    std::string(31, 'a'), std::string(48, 'a')})
    CHECK_FALSE(hpke::public_key_of(scalar).ok());
  for (const std::string& point :
       {std::string(1, '\0'), "\4" + std::string(64, '\0'), "\4" + std::string(64, 'a')})
    CHECK_FALSE(hpke::seal(point, {"a"}, "hush").ok());
}

}  // namespace es::crypto
