#pragma once
// Record: one message of a pass, and one entry of a mirror's journal
// (docs/internals/formats/volume-pass.md).

#include <cstdint>
#include <ctime>
#include <functional>
#include <memory>
#include <string>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/meta.h"

struct ZSTD_CCtx_s;

namespace es::mirrors {

constexpr size_t kMaxWriteBytes = 128 << 10;
constexpr size_t kMaxXattrBytes = 256 << 10;  // of one file, names and values
constexpr size_t kMaxRecordBytes = 512 << 10;
constexpr uint64_t kMaxFileBytes = uint64_t{1} << 47;

struct Attributes {
  uint32_t mode = 0;  // without the type
  uint32_t uid = 0;
  uint32_t gid = 0;
  WallTime modified_at = {};
  WallTime accessed_at = {};
  Labels xattrs = {};

  static constexpr auto kFields = field_list(
      field(1, "Mode", &Attributes::mode), field(2, "UID", &Attributes::uid),
      field(3, "GID", &Attributes::gid), field(4, "ModifiedAt", &Attributes::modified_at),
      field(5, "AccessedAt", &Attributes::accessed_at), field(6, "Xattrs", &Attributes::xattrs));
};

// The type of a further name of a file. All other types are those of stat(2), such as S_IFREG.
constexpr uint32_t kHardLink = 1;

// What an owner had on its disk when it made a pass (docs/internals/design/volumes.md#damage).
struct Stamp {
  uint64_t number = 0;  // see VolumeSummary::stamp; only the first volume of a group has it
  WallTime settled_before = {};  // a file with an earlier ctime was as in the mirror, and durable
  // Each round that has followed events could show that its watch was alive. Otherwise, the mirror may
  // lack changes from before `settled_before`.
  bool has_checked_watch = false;

  static constexpr auto kFields = field_list(field(1, "Number", &Stamp::number),
                                             field(2, "SettledBefore", &Stamp::settled_before),
                                             field(3, "CheckedWatch", &Stamp::has_checked_watch));
  bool operator==(const Stamp&) const = default;
};

struct Record {
  // The numbers are part of the format.
  enum Kind : uint32_t {
    // Changes of a tree.
    kRename = 1,         // `target` becomes `path`, unless that exists
    kRemove = 2,         // with all that is in it
    kCreate = 3,         // replaces `path`; `target`: of a link, or a device's number in decimal
    kResize = 4,         // to `length`
    kWrite = 5,          // `length` bytes at `offset`; if `data` is shorter, it is a zstd frame
    kPunchHole = 6,      // `length` bytes at `offset`
    kSetAttributes = 7,  // removes the extended attributes that are not listed
    // The changes between two barriers can be applied again after a crash.
    kBarrier = 8,
    // A barrier that is answered with kDone, if the disk has room for `length` bytes in `offset` files.
    kSync = 9,
    kHello = 10,
    kIndexEntry = 11,
    kIndexBlocks = 12,
    kCommit = 13,
    kDone = 14,
    kError = 15,  // `data` is the message, `type` the Errc, and `offset` the Reason
    // The file should have `type`, the size `length`, and the blocks in `data`. Without a type, it is
    // answered with kDone and the first path that has differed.
    kCompare = 16,
    // Answered with the mirror's index, or with that of the file `path`. In a large mirror, a file that
    // was modified before `stamp.settled_before` may be assumed.
    kSendIndex = 17,
    kDamage = 18,  // the mirrors must be kept; `data` says why, and `type` is 1 if that is proven
    kOwnerIndex = 20,   // the sender's index follows, for an export
    kMergeRecord = 21,  // `data` is the next part of the volume's volumes::kMergeRecordFile
    kDigest = 22,       // `data` is the tree_digest() of the volume after this pass
    // Only in a snapshot (docs/internals/formats/backup.md).
    kSnapshotVolume = 30,  // the next records are about the volume `path`
    kArchive = 31,         // in earlier files: that volume follows as a tar archive
    kArchiveData = 32,     // `data` is the next part of the archive; an empty one is the last
    kSnapshotIndex =
        33,  // the index of the volume `path` follows, with the key `data`, of the mount `offset`
  };

  uint32_t kind = 0;
  std::string path = {};  // below the root, as RootedDir::clean() returns it; empty: the root
  std::string target = {};
  uint32_t type = 0;
  uint64_t offset = 0;
  uint64_t length = 0;
  std::string data = {};
  Attributes attributes = {};
  // The times of the file do not show that a task has made this change.
  bool is_unexplained = false;
  Stamp stamp = {};     // in kCommit
  uint32_t volume = 0;  // in a pass: the index of the volume in its Hello
  // In kIndexEntry: these two as in Entry, the time only if it is trusted.
  bool is_assumed = false;
  WallTime changed_at = {};

  bool is_change() const { return kind >= kRename && kind <= kSetAttributes; }

  static constexpr auto kFields = field_list(
      field(1, "Kind", &Record::kind), field(2, "Path", &Record::path),
      field(3, "Target", &Record::target), field(4, "Type", &Record::type),
      field(5, "Offset", &Record::offset), field(6, "Length", &Record::length),
      field(7, "Data", &Record::data), field(8, "Attributes", &Record::attributes),
      field(9, "Unexplained", &Record::is_unexplained), field(10, "Stamp", &Record::stamp),
      field(11, "Volume", &Record::volume), field(12, "Assumed", &Record::is_assumed),
      field(13, "ChangedAt", &Record::changed_at));
};

using RecordSink = std::function<Status(Record)>;

// Returns the record with its length in front.
std::string frame(const Record& record);
void append_frame(const Record& record, std::string& bytes);

// Keeps its tables between records, because to make them takes longer than a small file does.
class Compressor {
 public:
  // Compresses the data of a kWrite, if that makes it shorter.
  void compress(Record& record);

 private:
  struct Free {
    void operator()(ZSTD_CCtx_s* context) const;
  };
  std::unique_ptr<ZSTD_CCtx_s, Free> context_;
};

// True if an untrusted path has the form of Record::path.
bool is_clean_path(const std::string& path);
// Checks an untrusted change without looking at any tree, and undoes compress(). Errors: kInvalid.
Status unpack_change(Record& record);

// The error of a snapshot has this text if only one volume of its group is at fault.
inline std::string unreadable_volume_text(const std::string& name) {
  return "in volume " + name + ", ";
}

// Times beyond the years 1700 to 2250 become the nearest of these.
WallTime to_wall_time(const timespec& time);
// Returns `error` with the file's path in front.
Error about_file(const std::string& path, const Error& error);

}  // namespace es::mirrors
