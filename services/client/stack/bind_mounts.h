#pragma once
// The form that a path of a project has in the specification of a service: configs, an image and a
// volume (docs/internals/design/releases.md#project-files).

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/stack_definition.h"
#include "services/client/stack/deploy_facts.h"
#include "services/client/stack/project_path.h"

namespace es::client {

constexpr size_t kMaxBindTextBytes = 48;  // The name of a config has at most 64.

// Names the volume of a path, and its configs: "home_mosquitto-data-5f1c09ab". The hash separates
// paths that look alike.
std::string bind_object_name(const std::string& stack, const std::string& relative_path);

// Returns true if the name has the form of those that the volumes of the stack's bound paths have.
bool is_bind_volume_name(const std::string& stack, std::string_view name);

// How the content of a path reaches the nodes: in configs, or in an image.
struct Delivery {
  ArchiveUse use = ArchiveUse::kMount;
  size_t part_count = 0;
  std::string image = {};  // This is its name, and once it is loaded, also its digest.
  uint64_t serial = 0;     // See ArchiveTarget.
  ConflictChoice on_conflict = ConflictChoice::kNone;
  // These are the deployed parts. After a rollback, their names belong to later versions.
  std::vector<FileId> config_ids = {};
  FileId choices_id = {};    // This deployed config has the MergeChoices, if there are any.
  std::string choices = {};  // These are the encoded MergeChoices that the deploy sends.
};

struct RelativeBind {
  const BoundPath& source;
  std::string object_name;  // With a suffix, it names the configs, and the volume of a file.
  bool is_file = false;
  bool is_volume = false;
  bool is_kept = false;    // It stays a bind mount.
  bool is_opened = false;  // A container has had the volume.
  bool is_shared = false;  // Several services see it, so they need one node from the start.
  std::vector<schema::VolumeOverview> copies = {};
  std::optional<Delivery> deployed = {};  // This is set if a service has it as a volume.
  Delivery delivery = {};

  const std::string& path() const { return source.content.path; }
  std::string part_name(size_t part) const { return object_name + "." + std::to_string(part); }
  std::string choices_name() const { return object_name + ".keep"; }
  std::string volume_name() const { return is_file ? object_name + "-file" : object_name; }
};

bool has_mount_of(const ServiceSpec& spec, const std::string& source);

// Returns what a deployed service merges into the volume; nothing if none mounts that.
std::optional<Delivery> find_delivery(const std::string& stack, const RelativeBind& bind,
                                      const DeployedServices& deployed);

// Replaces the relative bind mounts of the service. `deployed` is empty for a new one. Errors: kInvalid
// if it needs too many images.
Status replace_binds(const std::string& stack, const std::vector<RelativeBind>& binds,
                     const ServiceSpec& deployed, StackService& service);

}  // namespace es::client
