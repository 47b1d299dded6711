#pragma once
// The head of a bundle: its manifest, and the signature of it (docs/formats/bundle.md). The
// manifest has the digest of each part, so the signature covers the whole file.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/platform.h"
#include "platform/linux/crypto/private_key.h"

namespace es::cli::bundle {

constexpr size_t kMaxHeadBytes = 256 << 10;
constexpr size_t kMaxParts = 256;

enum class PartKind : uint8_t { kImages, kStack, kProgram };
constexpr auto enum_names(PartKind) {
  return std::array{EnumName{PartKind::kImages, "images"}, EnumName{PartKind::kStack, "stack"},
                    EnumName{PartKind::kProgram, "program"}};
}

struct Part {
  PartKind kind = PartKind::kImages;
  std::string name;  // of the stack, or of the file that it came from
  uint64_t size_bytes = 0;
  std::string digest;
  std::vector<Platform> platforms;  // empty for a stack
  WallTime commit_time;             // of a program; 0: unknown

  static constexpr auto fields() {
    return field_list(field(1, "Kind", &Part::kind), field(2, "Name", &Part::name),
                      field(3, "Size", &Part::size_bytes), field(4, "Digest", &Part::digest),
                      field(5, "Platforms", &Part::platforms),
                      field(6, "CommitTime", &Part::commit_time));
  }
  bool operator==(const Part&) const = default;
};

struct Manifest {
  // Of the bundles with one name, a node accepts only those with a higher sequence than the last.
  std::string name;
  uint64_t sequence = 0;
  std::vector<Part> parts;  // in the order of the file

  static constexpr auto fields() {
    return field_list(field(1, "Name", &Manifest::name), field(2, "Sequence", &Manifest::sequence),
                      field(3, "Parts", &Manifest::parts));
  }
  bool operator==(const Manifest&) const = default;
};

struct Head {
  Manifest manifest;
  std::string digest;  // of the manifest; it identifies the bundle
  std::string signer;  // the digest of the public key
  size_t size_bytes = 0;
};

// Errors: kInvalid. The name becomes that of a file and of a label.
Status check_bundle_name(std::string_view name);

std::string signer_of(const crypto::PrivateKey& key);
std::string write_head(const Manifest& manifest, const crypto::PrivateKey& key);

// `start`: the first bytes of the file. `trusted`: the digests of keys; null accepts any key. Checks
// the key before it parses it, and the signature before the manifest. Errors: kInvalid, kCorrupt,
// kUnauthorized, kUnsupported; they follow the name of the file.
Result<Head> read_head(std::string_view start, const std::vector<std::string>* trusted = nullptr);

}  // namespace es::cli::bundle
