#pragma once
// Writes the blocks and tables of SquashFS 4.0 with zstd, as Linux and unsquashfs read them
// (Documentation/filesystems/squashfs.rst of Linux). The library of squashfs-tools-ng has the LGPL,
// which does not suit a static program.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/layers/layer_tree.h"
#include "platform/linux/layers/pack.h"

struct ZSTD_CCtx_s;

namespace es::layers {

class BlockCompressor {
 public:
  BlockCompressor();

  // Returns a zstd frame, valid until the next call; empty if it would not be smaller.
  std::string_view compress(std::string_view block);

 private:
  struct FreeContext {
    void operator()(ZSTD_CCtx_s* context) const;
  };
  std::unique_ptr<ZSTD_CCtx_s, FreeContext> context_;
  std::string frame_;
};

struct SquashfsTables {
  std::string superblock;  // kSuperblockBytes
  // In pieces, which end with the tree. They end at a multiple of 4 KiB in the file.
  std::vector<std::string_view> tables;
  // False if SquashFS cannot express the tree: it has no ACLs, and at most 65,535 users and groups.
  bool is_exact = true;
};

// Returns what makes a file system of the blocks of `pack`, which end at `position`. A file whose
// extents are in another pack becomes a stub. Times lose their fractions of a second. Pre: all
// extents of the tree's files are written, and all those of one file are in one pack.
SquashfsTables make_squashfs_tables(const LayerTree& tree, const ExtentTable& extents, PackId pack,
                                    uint64_t position);

}  // namespace es::layers
