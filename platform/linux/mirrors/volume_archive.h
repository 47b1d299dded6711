#pragma once
// A volume as a tar archive, with owners, modes, times of modification, hard links, extended
// attributes and holes, as GNU tar has them with --format=posix --xattrs --sparse. All of it blocks.

#include "platform/linux/layers/tar_writer.h"
#include "platform/linux/mirrors/rounds.h"

namespace es::mirrors {

// The last member of the archive of a project's directory is its volumes::kMergeRecordFile.
constexpr const char* kMergeRecordMember = "./.edgeswarm-merged";

// Leaves out sockets, for which tar has no type.
class VolumeArchive final : public layers::TarWriter {
 public:
  // `root` outlives this object, and `entries` are from scan_tree(). `at_end` is called before the
  // archive is completed, and fails if the tree may have changed.
  // `data_path`: that of the volume, beside which its merge record is; empty: it has none.
  VolumeArchive(const layers::RootedDir& root, Entries entries, std::function<Status()> at_end,
                const std::string& data_path = {});

 private:
  Result<std::optional<Member>> next_member() override;
  Result<Member> describe(const std::string& path, const Entry& entry) const;

  const layers::RootedDir& root_;
  Entries entries_;  // that remain
  const std::function<Status()> at_end_;
  std::string merge_record_;  // empty: there is none, or it was written
};

// Unpacks an archive, which may be compressed, into the empty directory `root`, and syncs it. Reads
// `archive` to its end. Errors: kInvalid, also if it is cut off; kLimit if the disk is too full; kIo;
// those of `archive`.
Status unpack_volume(layers::ByteSource& archive, const layers::RootedDir& root);

// Makes a crash-consistent copy in the empty directory `to`, without syncing it. Errors: those of
// run_rounds(); kLimit if the disk is too full.
Status copy_volume(const layers::RootedDir& from, const layers::RootedDir& to, Writers& writers,
                   const os::Cancellation& cancellation);

}  // namespace es::mirrors
