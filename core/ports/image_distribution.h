#pragma once
// ImageDistribution: brings images to this node, from other nodes and from registries. All
// functions call `done` once, on the loop's thread, possibly at once.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/base/done.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/model/platform.h"
#include "core/model/registry_login.h"
#include "core/model/stored_image.h"

namespace es::ports {

struct PullRequest {
  std::string reference;
  RegistryLogin login;
  Platform platform;
  // Fetch the image for `platform` even if this node has it for another one. Pre: it is pinned.
  bool needs_platform = false;
  // It differs for each deploy. After a lack of room, a new deploy gets a new attempt at once.
  uint64_t deploy_key = 0;
  // resolve() also says what the registry knows of the loaded image with this ID and `platform`.
  std::string loaded_id = {};
};

struct LayerProgress {
  enum class Step : uint8_t { kExists, kWaiting, kDownloading, kComplete };

  std::string digest;
  Step step = Step::kWaiting;
  uint64_t done_bytes = 0;
  uint64_t total_bytes = 0;
};

// What a name means in its registry.
struct RegistryEntry {
  std::string digest;  // of a manifest or index
  std::string media_type;
  uint64_t size_bytes = 0;  // of that document
  std::vector<Platform> platforms;
  LoadedOrigin loaded = LoadedOrigin::kUnknown;  // See PullRequest::loaded_id.
};

class ImageDistribution {
 public:
  using OnProgress = std::function<void(const LayerProgress&)>;

  virtual ~ImageDistribution() = default;

  // Makes sure that Images::find() knows the image. Tasks with the same request share the work.
  // Errors: kIo and kLimit if this node cannot store the image; otherwise kNotFound, when no node
  // and no registry provides it.
  virtual void ensure_image(TaskId task, PullRequest request, Done<void> done) = 0;
  // Fails the task's ensure_image() at once, if it is still pending.
  virtual void cancel(TaskId task) = 0;
  // Replaces the function that hears what a pending ensure_image() is doing, or what it waits for.
  // It may hear the same message again. The reason for a wait begins with "waiting".
  using Listener = std::function<void(TaskId task, std::string message)>;
  virtual void set_listener(Listener listener) = 0;

  // Pulls from the registry; `done` gets the digest. Returns a function that cancels the pull.
  virtual std::function<void()> pull(PullRequest request, OnProgress on_progress,
                                     Done<std::string> done) = 0;
  // Asks the registry what the reference means, without pulling layers.
  virtual void resolve(PullRequest request, Done<RegistryEntry> done) = 0;
  // Returns a number that grows with each response of the reference's registry to a resolve().
  virtual uint64_t response_count(const std::string& /*reference*/) const { return 0; }
  // Tests the credentials. Errors: kUnauthorized if the registry does not accept them.
  virtual void check_login(RegistryLogin login, Done<void> done) = 0;
};

}  // namespace es::ports
