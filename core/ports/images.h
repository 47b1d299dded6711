#pragma once
// Images: the images on this node, and root file systems for tasks.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/health.h"
#include "core/model/meta.h"
#include "core/model/platform.h"
#include "core/model/stored_image.h"

namespace es::ports {

struct ImageConfig {
  std::vector<std::string> env;
  std::vector<std::string> entrypoint;
  std::vector<std::string> command;
  std::string dir;
  std::string user;
  std::string stop_signal;
  std::vector<std::string> exposed_ports;
  std::vector<std::string> volumes;
  HealthCheck health_check;
  std::vector<std::string> shell;  // empty: /bin/sh -c
  Labels labels;
};

// How the layers of a root file system lie on the disk.
enum class LayerForm : uint8_t { kAny, kUnpacked };

struct Image {
  std::string id;                 // "sha256:…" of its configuration
  std::vector<std::string> tags;  // "busybox:latest"
  // Those of `tags` that this node has taken from another node or a registry, for a task. They may
  // mean a newer image there by now.
  std::vector<std::string> copied_tags;
  std::vector<std::string> digests;  // "busybox@sha256:…", of manifests and indexes in registries
  bool is_copy = false;              // it was never loaded here, so it can be fetched again
  std::vector<std::string> layers;   // diff ids, lowest first
  int64_t size_bytes = 0;
  WallTime created_at;
  Platform platform;
  // The platforms for which the image's archive has an image of this name; empty: unknown.
  std::vector<Platform> platforms;
  ImageConfig config;
  // "app:1@sha256:…": the index of each of `tags` that was loaded with several platforms.
  std::vector<std::string> indexed_tags = {};
  // It was loaded only as another platform of an index, for other nodes. It has no tags, and is
  // removed with the image that had them.
  bool is_variant = false;
  uint64_t load_count = 0;  // how often a user has loaded or tagged it here
};

class Images {
 public:
  virtual ~Images() = default;

  virtual std::vector<Image> list() const = 0;
  // By name, name:tag, name@digest, full id or a unique id prefix. Returns nothing if the image is
  // not on this node.
  virtual std::optional<Image> find(const std::string& reference) const = 0;
  // Creates a writable root file system for the task. `done` gets its absolute path, on the loop's
  // thread.
  virtual void mount(TaskId task, const std::string& image_id, LayerForm form,
                     std::function<void(Result<std::string>)> done) = 0;
  // Also removes the mounts of the task's file images; see file_image_mount().
  virtual void unmount(TaskId task) = 0;
  // The number of tasks that have a root file system from the image.
  virtual size_t count_users(const std::string& /*image_id*/) const { return 0; }
  // Adds a name to the image, and removes it from another image that has it. Calls `done` on the
  // loop's thread, possibly at once. Errors: kNotFound, kInvalid (no name, or one with a digest),
  // kLimit, kIo.
  virtual void tag(const std::string& reference, const std::string& name,
                   std::function<void(Status)> done) = 0;
  // Gives `name` to a new index over loaded images. Each of `digests` is an ID or an index; of
  // images for the same platform, the last one counts. Calls `done` like tag(). Errors: kNotFound,
  // kInvalid, kLimit, kIo.
  virtual void create_index(const std::string& /*name*/, std::vector<std::string> /*digests*/,
                            std::function<void(Status)> done) {
    done(Error{Errc::kUnsupported, "this node cannot create an index"});
  }
  // Replaces what the leader has said about this node's images.
  virtual void retain(ImageRetention /*retention*/) {}
  // Calls `done` on the loop's thread, possibly at once. Errors: kNotFound, kConflict (in use by a
  // task, or kept for a service), kIo.
  virtual void remove(const std::string& reference, bool force,
                      std::function<void(Status)> done) = 0;
};

}  // namespace es::ports
