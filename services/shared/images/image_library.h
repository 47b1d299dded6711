#pragma once
// ImageLibrary: manages the images on this node's disk. An operation that fails changes nothing. It
// waits for the disk, so it has a thread of its own.

#include <set>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/ports/images.h"
#include "platform/linux/layers/layer_store.h"
#include "services/shared/images/archive_plan.h"
#include "services/shared/images/image_index.h"

namespace es::images {

class ImageLibrary {
 public:
  // Creates `dir` if it does not exist. Renames a damaged index, removes damaged images, and
  // reports both in warnings(): images can be loaded again. Errors: kIo.
  static Result<ImageLibrary> open(const std::string& dir);

  // Adds images. Returns their names, or the id of an image without names.
  // Errors: kLimit, kIo.
  Result<std::vector<std::string>> add_images(const std::vector<PlannedImage>& images);

  // A pull adds its layers one by one, so that the next attempt finds them. A layer without an
  // image stays until an image is removed or the daemon starts, or for as long as it is held.
  Status add_layer(const layers::PackedLayer& layer) { return store_.add_layer(layer); }
  void hold(const std::vector<std::string>& diff_ids) {
    held_.insert(diff_ids.begin(), diff_ids.end());
  }
  void release(const std::vector<std::string>& diff_ids);
  Status collect_garbage() { return collect_garbage(index_); }

  // Gives the image another name, and removes this name from the image that had it. `digest`: of
  // the index that the name stands for; empty or `id`: none. Errors: kNotFound, kLimit, kIo.
  Status tag(const std::string& id, const std::string& tag, const std::string& digest = {});
  // See ports::Images::create_index(). The variant for `node` gets the tag.
  Status create_index(const std::string& tag, const std::vector<std::string>& digests,
                      const Platform& node);
  // Makes the name one of ports::Image::copied_tags, so that it is looked up before each use.
  Status mark_copied(const std::string& tag);
  // Removes the name from its image. Succeeds if no image has it. Errors (also of remove()): kIo.
  Status untag(const std::string& tag);
  // Removes the image, with its other platforms and all its data that no other image needs. Works
  // on a full disk, too.
  Status remove(const std::string& id);

  const std::vector<ports::Image>& images() const { return images_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  const layers::LayerStore& layers() const { return store_; }

 private:
  ImageLibrary(std::string dir, layers::LayerStore store)
      : dir_(std::move(dir)), store_(std::move(store)) {}

  Result<std::vector<std::string>> try_add_images(const std::vector<PlannedImage>& planned);
  Status read_images();
  Status commit(Index index);
  Status collect_garbage(const Index& index);

  std::string dir_;
  layers::LayerStore store_;
  Index index_;
  std::multiset<std::string> held_;
  std::vector<ports::Image> images_;  // the readable images of index_, in its order
  std::vector<std::string> warnings_;
};

}  // namespace es::images
