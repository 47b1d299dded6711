#pragma once
// Turns the directory of a volume into a tar archive (file_archive.h), and back. All of it blocks.

#include "platform/linux/mirrors/file_archive.h"
#include "platform/linux/mirrors/rounds.h"
#include "platform/linux/mirrors/tree_walk.h"

namespace es::mirrors {

// Returns the volumes::kMergeRecordFile that lies beside this "_data"; empty: there is none.
std::string merge_record_beside(const std::string& data_path);

// The archive lists a directory only when it gets there, so a volume can have any number of files.
class VolumeArchive final : public FileArchive {
 public:
  // `root` outlives this object. `at_end` is called before the archive is completed, and fails if the
  // tree may have changed. `data_path` is for merge_record_beside(), and the names of a large tree wait
  // beside it.
  VolumeArchive(const layers::RootedDir& root, std::function<Status()> at_end,
                const std::string& data_path = {});

 private:
  Result<std::optional<ArchivedFile>> next_file() override;
  Result<ArchivedFile> describe(const std::string& path);

  const std::function<Status()> at_end_;
  PagedTexts first_names_;  // by inode, of the files that have several
  TreeWalk files_;
  FileFinder finder_;
};

// Unpacks an archive, which may be compressed, into the empty directory `root`, and syncs it. Reads
// `archive` to its end. Errors: kInvalid, also if it is cut off; kLimit if the disk is too full; kIo;
// those of `archive`.
Status unpack_volume(layers::ByteSource& archive, const layers::RootedDir& root);
// Does the same on a file system without owners, such as exFAT or NTFS. The files get only their times, and
// each further name of a file becomes a copy if the file system has no hard links. Errors: also
// kUnsupported for a file that it cannot hold, such as a symbolic link, or a name that differs only in case.
Status unpack_without_owners(layers::ByteSource& archive, const layers::RootedDir& root);

// Makes a crash-consistent copy in the empty directory `to`, without syncing it. Its index may go to
// `spill_directory`. Errors: those of run_rounds(); kLimit if the disk is too full.
Status copy_volume(const layers::RootedDir& from, const layers::RootedDir& to,
                   const std::string& spill_directory, Writers& writers,
                   const os::Cancellation& cancellation);

}  // namespace es::mirrors
