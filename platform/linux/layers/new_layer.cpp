#include "platform/linux/layers/new_layer.h"

#include "platform/linux/os/remove_tree.h"

namespace es::layers {

// Files that cannot be removed stay until the store is opened the next time.
NewLayer::~NewLayer() {
  for (const std::string* path : {&pack_path, &recipe_path, &directory}) {
    if (!path->empty()) (void)os::remove_tree(*path);
  }
}

}  // namespace es::layers
