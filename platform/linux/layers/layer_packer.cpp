#include "platform/linux/layers/layer_packer.h"

#include <fcntl.h>

#include <utility>

#include "platform/linux/layers/content_writer.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/layer_directory.h"
#include "platform/linux/os/file.h"

namespace es::layers {

namespace {

// Carries a stream to another thread. It holds at most half a megabyte.
class ThreadPipe final : public ByteSource {
 public:
  // Passes on all of `from`, or its error. Ends early if the reader has failed.
  void fill(ByteSource& from) { parts_.close(copy(from)); }
  void fail(const Error& error) { parts_.close(error); }

  Result<std::string_view> next() override {
    ES_TRY(std::optional<std::string> part, parts_.pop());
    current_ = std::move(part).value_or("");
    return std::string_view(current_);
  }

 private:
  static constexpr size_t kMaxPartBytes = 64 << 10;

  Status copy(ByteSource& from) {
    for (;;) {
      ES_TRY(const std::string_view chunk, from.next());
      if (chunk.empty()) return {};
      for (size_t at = 0; at < chunk.size(); at += kMaxPartBytes)
        ES_CHECK(parts_.push(std::string(chunk.substr(at, kMaxPartBytes))));
    }
  }

  BoundedQueue<std::string> parts_{8};
  std::string current_;
};

Result<LayerStats> pack_tar(ByteSource& archive, const LayerStore& store, const NewLayer& files,
                            const LayerLimits& limits) {
  ES_TRY(const os::FileHandle pack_file, os::open_file(files.pack_path, O_WRONLY));
  ES_TRY(const os::FileHandle recipe_file, os::create_file(files.recipe_path, "", 0600));
  PackWriter pack(pack_file.get(), files.pack, *files.extents, limits);
  ES_CHECK(pack.start());
  RecipeWriter recipe(recipe_file.get(), limits);
  TarSplitWriter tar_split(archive, recipe, std::min(2 * limits.max_bytes, kMaxArchiveBytes));
  TarReader tar(tar_split, kMaxImageHeaderBytes);
  ContentWriter contents(pack, *files.extents, store.packs_dir(),
                         [&] { return store.chunk_index(); });
  LayerTree tree(files.scratch_dir);
  ES_CHECK(tree.read(tar, limits, [&](const TarEntry& entry, uint32_t first_extent) {
    if (entry.offset != 0) tar_split.add_file(first_extent, entry.offset, entry.size);
    const Status written = contents.write_file(entry, first_extent, tar);
    return written.ok() ? files.extents->status() : written;
  }));
  ES_CHECK(skip_all(tar_split));  // the digest includes the padding after the archive

  const LayerStats stats = tree.stats();
  RecipeSummary summary{tar_split.bytes(), stats.content_bytes, files.pack};
  ES_TRY(summary.packs, contents.finish());
  ES_TRY(const PackWriter::Finished finished, pack.finish(tree));
  summary.packs[files.pack] = finished.checksum;
  ES_CHECK(recipe.finish(*files.extents, std::move(summary)));

  const bool is_small =
      stats.content_bytes + stats.entries * kEntryDiskBytes < limits.min_mounted_bytes;
  if (!is_small && finished.is_exact && store.can_mount_packs()) return stats;
  ES_TRY(Recipe written, Recipe::open(files.recipe_path));
  ES_CHECK(write_layer_directory(tree, written, store.packs_dir(), files.directory, limits));
  return stats;
}

}  // namespace

Result<PackedLayer> pack_blob(ByteSource& blob, const LayerStore& store,
                              std::shared_ptr<NewLayer> files, const LayerLimits& limits) {
  ThreadPipe blob_pipe;
  ThreadPipe tar_pipe;
  HashedSource hashed_blob(blob_pipe);
  HashedSource hashed_tar(tar_pipe);
  Decompressor decompressor(hashed_blob, Decompressor::Crc::kIgnored,
                            Decompressor::Budget::kImages);
  Result<bool> is_compressed = false;
  Result<LayerStats> stats = LayerStats();
  const auto fail = [&](const Error& error) {
    stats = error;
    blob_pipe.fail(error);
    tar_pipe.fail(error);
  };
  const auto pack = [&] {
    // An archive that is not compressed is its own blob, which is being hashed already.
    stats = pack_tar(*is_compressed ? static_cast<ByteSource&>(hashed_tar) : tar_pipe, store,
                     *files, limits);
    if (!stats.ok()) fail(Error(stats.error()));
  };
  os::BackgroundThread decompressing;
  ES_CHECK(decompressing.start([&] {
    os::BackgroundThread packing;
    is_compressed = decompressor.is_compressed();
    const Status started = is_compressed.ok() ? packing.start(pack) : is_compressed.error();
    if (!started.ok()) return fail(started.error());
    tar_pipe.fill(decompressor);
  }));
  blob_pipe.fill(blob);
  decompressing.join();
  ES_CHECK(stats);
  const std::string blob_digest = hashed_blob.digest();
  return PackedLayer{std::move(files), blob_digest,
                     *is_compressed ? hashed_tar.digest() : blob_digest, *stats};
}

}  // namespace es::layers
