#pragma once
// ImageSupply: brings images to this node, from other nodes and from registries. All functions call
// `done` once, on the loop's thread, possibly at once.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/model/platform.h"
#include "core/model/registry_login.h"

namespace es::ports {

struct ImageWish {
  std::string reference;
  RegistryLogin login;
  Platform platform;
};

struct LayerProgress {
  enum class Step : uint8_t { kExists, kWaits, kDownloads, kComplete };

  std::string digest;
  Step step = Step::kWaits;
  uint64_t done_bytes = 0;
  uint64_t total_bytes = 0;
};

// What a name means in its registry.
struct RegistryEntry {
  std::string digest;  // of a manifest or index
  std::string media_type;
  uint64_t size_bytes = 0;  // of that document
  std::vector<Platform> platforms;
};

class ImageSupply {
 public:
  template <class T>
  using Done = std::function<void(Result<T>)>;
  using OnProgress = std::function<void(const LayerProgress&)>;

  virtual ~ImageSupply() = default;

  // Makes sure that Images::find() knows the image. Tasks with the same wish share the work.
  virtual void obtain(TaskId task, ImageWish wish, Done<void> done) = 0;
  // Answers obtain() with an error at once, if it has no answer yet.
  virtual void give_up(TaskId task) = 0;

  // Pulls from the registry; `done` gets the digest. Returns a function that cancels the pull.
  virtual std::function<void()> pull(ImageWish wish, OnProgress on_progress,
                                     Done<std::string> done) = 0;
  virtual void look_up(ImageWish wish, Done<RegistryEntry> done) = 0;
  // Errors: kUnauthorized if the registry does not accept it.
  virtual void check_login(RegistryLogin login, Done<void> done) = 0;
};

}  // namespace es::ports
