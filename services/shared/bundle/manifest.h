#pragma once
// The header of a bundle: its manifest and the manifest's signature
// (docs/internals/formats/bundle.md). The manifest has the digest of each part, so the signature
// covers the whole file.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/channel.h"
#include "core/model/platform.h"
#include "platform/linux/crypto/private_key.h"
#include "services/shared/bundle/key_list.h"

namespace es::bundle {

// Both limits are part of the file format. The header is read into memory before it is verified; it
// has 1 KiB for each of kMaxParts parts.
constexpr size_t kMaxHeaderBytes = 256 << 10;
constexpr size_t kMaxParts = 256;

enum class PartKind : uint8_t {
  kImages,
  kStack,
  kProgram,
  kCrun,
  kSystem,
  kAlerts,
  kBackup,
  kFiles
};
constexpr auto enum_names(PartKind) {
  return std::array{EnumName{PartKind::kImages, "images"},   EnumName{PartKind::kStack, "stack"},
                    EnumName{PartKind::kProgram, "program"}, EnumName{PartKind::kCrun, "crun"},
                    EnumName{PartKind::kSystem, "system"},   EnumName{PartKind::kAlerts, "alerts"},
                    EnumName{PartKind::kBackup, "backup"},   EnumName{PartKind::kFiles, "files"}};
}

struct Part {
  PartKind kind = PartKind::kImages;
  std::string name;  // of the stack, or of the file that it came from
  uint64_t size_bytes = 0;
  std::string digest;
  std::vector<Platform> platforms;  // empty for a stack
  WallTime commit_time;             // of a program; 0: unknown
  std::string version = {};         // of a program or a system
  uint32_t card_layout = 0;         // the least one that a system needs
  std::string root = {};            // of images: the reference to their root block, in base 64
  // Not empty if the part is shared: the directory of its own file, relative to the bundle's.
  std::string directory = {};
  // Not empty if the part is a delta archive: the diff IDs of the layers that a node must have.
  std::vector<std::string> base_layers = {};

  bool is_delta() const { return !base_layers.empty(); }
  bool is_shared() const { return !directory.empty(); }
  uint64_t bytes_in_bundle() const { return is_shared() ? 0 : size_bytes; }

  // Returns true for the small parts in JSON, which are sealed if the bundle is.
  bool is_text() const {
    return kind == PartKind::kStack || kind == PartKind::kAlerts || kind == PartKind::kBackup;
  }

  // Returns true if the part goes to each node in a roll-out.
  bool is_upgrade() const {
    return kind == PartKind::kProgram || kind == PartKind::kCrun || kind == PartKind::kSystem;
  }

  static constexpr auto kFields = field_list(
      field(1, "Kind", &Part::kind), field(2, "Name", &Part::name),
      field(3, "Size", &Part::size_bytes), field(4, "Digest", &Part::digest),
      field(5, "Platforms", &Part::platforms), field(6, "CommitTime", &Part::commit_time),
      field(7, "BaseLayers", &Part::base_layers), field(8, "Version", &Part::version),
      field(9, "CardLayout", &Part::card_layout), field(10, "Root", &Part::root),
      field(11, "Directory", &Part::directory));
  bool operator==(const Part&) const = default;
};

struct Manifest {
  // Bundles with the same name form a series. A node rejects a sequence that is not above the last.
  std::string name;
  uint64_t sequence = 0;
  std::vector<Part> parts;  // in the order of the file
  std::string site = {};    // the only one that takes the bundle; empty: any
  // The digest of the public key to which the stacks and alerts are sealed; empty: they are not.
  std::string site_key = {};
  // The header has the list in its first line, so that a board checks it before it parses JSON.
  // parse_header() leaves it out for a board without a root key.
  KeyList key_list = {};
  // An older edgeswarm installs only the program and the system; empty: any version will do.
  std::string min_version = {};
  bool prunes = false;  // remove the stacks of this series that the bundle lacks
  // The channel's next URLs and its window (core/model/channel_settings.h); empty: unchanged.
  std::vector<std::string> urls = {};
  std::string window = {};
  std::vector<NodeId> removed_nodes = {};  // each only if it is down
  std::string base = {};                   // the title() of the base of a delta bundle
  std::vector<std::string> repairs = {};   // see VolumeRepair

  bool is_delta() const;
  bool has(PartKind kind) const;
  bool has_settings() const { return !urls.empty() || !window.empty() || !removed_nodes.empty(); }
  // "NAME (sequence N)"
  std::string title() const { return name + " (sequence " + std::to_string(sequence) + ")"; }

  static constexpr auto kFields = field_list(
      field(1, "Name", &Manifest::name), field(2, "Sequence", &Manifest::sequence),
      field(3, "Parts", &Manifest::parts), field(4, "Base", &Manifest::base),
      field(5, "MinVersion", &Manifest::min_version), field(8, "Site", &Manifest::site),
      field(9, "SiteKey", &Manifest::site_key), field(13, "Prune", &Manifest::prunes),
      field(14, "URLs", &Manifest::urls), field(15, "Window", &Manifest::window),
      field(16, "RemoveNodes", &Manifest::removed_nodes), field(17, "Repairs", &Manifest::repairs));
};

struct Header {
  Manifest manifest;
  std::string digest;     // of the manifest; it identifies the bundle
  std::string signer;     // the digest of the public key
  size_t size_bytes = 0;  // of the header; the first part starts at this offset
  // Says what this version does not understand in the manifest; empty if there is nothing. Such a
  // bundle is good only for its program and its system. A part of an unknown kind reads as images.
  std::string unknown = {};
};

using es::check_bundle_name;

// Returns the digest of the public key, which is the value of bundle-key in edgeswarm.conf.
std::string signer_of(const crypto::PrivateKey& key);
std::string serialize_header(const Manifest& manifest, const crypto::PrivateKey& key);

// Returns the unverified text of the key list in `start`, the first bytes of a bundle of any format;
// empty if there is none.
std::string_view key_list_text(std::string_view start);

// Parses and verifies the header. `start`: the first bytes of the file. A null `trust` accepts any
// key, and any root key. Checks that a key is trusted before parsing it, and the signature before
// parsing the manifest. Errors: kInvalid, kCorrupt, kUnauthorized, kUnsupported; the caller puts the
// file name before the message.
Result<Header> parse_header(std::string_view start, const Trust* trust = nullptr);

}  // namespace es::bundle
