#pragma once
// The parts of a backup: the cluster's state, then archives of images, then those of volumes
// (docs/formats/backup.md). They are written and read as a stream.

#include <array>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/meta.h"
#include "services/client/backup/sealed_stream.h"

namespace es::client::backup {

// Above the largest snapshot that a manager writes (node::kMaxSnapshotBytes).
constexpr size_t kMaxStatePartBytes = 160 << 20;
// Bounds the memory of a list of all parts. A cluster records fewer copies of volumes.
constexpr size_t kMaxParts = 100'000;

enum class PartKind : uint8_t { kState = 0, kImages = 1, kVolume = 2 };
constexpr auto enum_names(PartKind) {
  using enum PartKind;
  return std::array{EnumName{kState, "state"}, EnumName{kImages, "images"},
                    EnumName{kVolume, "volume"}};
}

struct Part {
  PartKind kind = PartKind::kState;
  // Of the volume, or of the images with commas. For the state: the version that made the backup.
  std::string name = {};
  NodeId node = {};  // that had the data
  std::string hostname = {};
  WallTime read_at = {};
  Labels labels = {};    // of the volume
  bool is_bind = false;  // it is the directory of a volume with o=bind

  static constexpr auto kFields = field_list(
      field(1, "Kind", &Part::kind), field(2, "Name", &Part::name), field(3, "Node", &Part::node),
      field(4, "Hostname", &Part::hostname), field(5, "ReadAt", &Part::read_at),
      field(6, "Labels", &Part::labels), field(7, "Bind", &Part::is_bind));
  bool operator==(const Part&) const = default;
};

struct ListedPart {
  Part part;
  uint64_t size_bytes = 0;
  // Why its data is incomplete; empty: it is complete. An incomplete state is still usable.
  std::string error = {};

  std::string title() const;  // "volume db of pi-2"
  bool operator==(const ListedPart&) const = default;
};

// The errors of all functions are those of the sink, and are final.
class BackupWriter {
 public:
  explicit BackupWriter(SealedWriter records) : records_(std::move(records)) {}

  // Pre: no part is open, and the first one is the state. Errors: also kLimit.
  Status begin_part(const Part& part);
  Status write(std::string_view data);
  // `error`: see ListedPart.
  Status end_part(const std::string& error = {});
  // For data of which nothing could be read.
  Status add_failed_part(const Part& part, const std::string& error);
  Status finish() { return records_.finish(); }

  const std::vector<ListedPart>& parts() const { return parts_; }

 private:
  Status flush();

  SealedWriter records_;
  std::string data_record_;  // not full yet
  std::vector<ListedPart> parts_;
};

// As a source, it has the data of the current part. Errors of all: kCorrupt; kUnsupported for a
// part of a newer version; those of SealedReader::read(). They are final.
class BackupReader final : public layers::ByteSource {
 public:
  explicit BackupReader(SealedReader records) : records_(std::move(records)) {}

  // Skips the rest of the current part. Returns false at the end, and must not be called again.
  Result<bool> next_part();
  Result<std::string_view> next() override;

  // The last one is the current part. Its size and its error are known at the end of its data.
  const std::vector<ListedPart>& parts() const { return parts_; }

 private:
  SealedReader records_;
  bool is_in_part_ = false;
  std::vector<ListedPart> parts_;
};

struct Contents {
  std::string state;              // a snapshot of the tables
  std::vector<ListedPart> parts;  // the first is the state
};

// Reads and authenticates a whole backup. A volume that could not be imported gets an error, like an
// incomplete one. Errors: those of BackupReader; kLimit.
Result<Contents> verify(BackupReader reader);

}  // namespace es::client::backup
