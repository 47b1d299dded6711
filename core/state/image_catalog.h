#pragma once
// ImageCatalog: an index over the loaded images that the nodes have reported. It resolves names,
// and finds the images that services depend on. It leaves out the images of registries, which nodes
// report for a failover, so that their names still mean what the registry says.

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "core/state/tables.h"

namespace es::state {

// The nodes that have each loaded image of a service, so that it outlives one of them.
constexpr size_t kImageCopies = 2;

class ImageCatalog {
 public:
  struct Entry {
    const Node* node;
    const StoredImage* image;

    bool is_on_manager() const { return node->spec.role == NodeRole::kManager; }
  };
  // One platform of an image that services use, or would roll back to.
  struct Use {
    std::string digest;
    Platform platform;
    // Pins the image. Empty if its services are not pinned and only workers have the name: a copy
    // would let a worker decide what that name means on other nodes.
    std::string reference;
    std::vector<const Service*> services;
    std::vector<Entry> entries;  // one for each node
  };

  // `tables` must not change while the catalog or its results are in use.
  explicit ImageCatalog(const Tables& tables);

  // The entries with this name, or this digest.
  const std::vector<Entry>& find(const std::string& key) const;
  // Returns the image that was loaded last under the name on a manager, or else a manager's copy,
  // or else the image on which all workers agree; null if there is none.
  const Entry* resolve(const std::string& name) const;
  // Returns true if a user has loaded `one` on a manager, and has later given its name to another
  // image for that platform on another manager.
  bool is_outdated(const Entry& one) const;
  // The platforms for which any node has an image with this digest.
  std::vector<Platform> platforms_of(const std::string& digest) const;
  // Sorted by digest.
  std::vector<Use> uses() const;

 private:
  const Tables& tables_;
  std::map<std::string, std::vector<Entry>> entries_;  // a name is never a digest
};

// Returns true if the leader may have the node keep a copy of the image.
bool may_keep(const Tables& tables, const Node& node, const ImageCatalog::Use& use);

// Returns the pinned images of the services whose slots use the copy.
std::vector<std::string> images_of_users(const Tables& tables, const VolumeCopy& copy);

// Returns a retention with only `needed` and `released`, which are the same for all nodes.
ImageRetention image_needs(const Tables& tables);

}  // namespace es::state
