#pragma once
// Stack: what a project needs in the cluster, from the end of the Compose loader to the release. Its
// JSON in requests and bundles has another form (services/shared/specs/stack_form.h).
//
// Each `location` is the prefix for messages, such as "compose.yaml:7: services.web: ". An object
// without a specification is external, and must exist.

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/model/network.h"
#include "core/model/service.h"
#include "core/model/stored_file.h"

namespace es {

struct StackNetwork {
  std::string name;
  std::string location;
  std::optional<NetworkSpec> spec = {};

  static constexpr auto kFields = field_list(field(1, "Name", &StackNetwork::name),
                                             field(2, "Location", &StackNetwork::location),
                                             field(3, "Spec", &StackNetwork::spec));
  bool operator==(const StackNetwork&) const = default;
};

struct StackVolume {
  std::string name;
  std::string location;
  bool is_external = false;
  std::vector<std::string> docker_names = {};  // It may have these names under Docker Compose.

  static constexpr auto kFields =
      field_list(field(1, "Name", &StackVolume::name), field(2, "Location", &StackVolume::location),
                 field(3, "External", &StackVolume::is_external),
                 field(4, "DockerNames", &StackVolume::docker_names));
  bool operator==(const StackVolume&) const = default;
};

struct StackFile {
  FileKind kind = FileKind::kSecret;
  std::string name;
  std::string location;
  std::optional<FileSpec> spec = {};
  std::string digest = {};  // This SHA-256 stands for a large content that the request leaves out.

  static constexpr auto kFields =
      field_list(field(1, "Kind", &StackFile::kind), field(2, "Name", &StackFile::name),
                 field(3, "Location", &StackFile::location), field(4, "Spec", &StackFile::spec),
                 field(5, "Digest", &StackFile::digest));
  bool operator==(const StackFile&) const = default;
};

struct StackService {
  std::string location;
  ServiceSpec spec;
  // With the key `build`, these are the names that its image may have, or none if the file names it.
  std::optional<std::vector<std::string>> built_images = {};
  bool pulls_always = false;  // It has `pull_policy: always`.
  bool spreads = false;       // It has data, and its file has `spread: true`.
  // The bind mounts at these targets are paths of the project. A deploy replaces them.
  std::vector<std::string> relative_targets = {};
  // A release has defaults of its own, so it must know whether the file has chosen these settings.
  bool sets_update_order = false;
  bool sets_failure_action = false;
  bool sets_rollback_order = false;
  std::vector<std::string> unknown_fields = {};  // A newer version has written these members.

  const std::string& name() const { return spec.name; }
  const ContainerSpec& container() const { return spec.task->container; }
  ContainerSpec& own_container() { return spec.task.own().container; }
  bool is_relative(const Mount& mount) const {
    return mount.type == MountType::kBind && std::ranges::contains(relative_targets, mount.target);
  }

  static constexpr auto kFields = field_list(
      field(1, "Location", &StackService::location), field(2, "Spec", &StackService::spec),
      field(3, "BuiltImages", &StackService::built_images),
      field(4, "PullsAlways", &StackService::pulls_always),
      field(5, "Spreads", &StackService::spreads),
      field(6, "RelativeTargets", &StackService::relative_targets),
      field(7, "SetsUpdateOrder", &StackService::sets_update_order),
      field(8, "SetsFailureAction", &StackService::sets_failure_action),
      field(9, "SetsRollbackOrder", &StackService::sets_rollback_order),
      field(10, "UnknownFields", &StackService::unknown_fields));
  bool operator==(const StackService&) const = default;
};

struct Stack {
  std::vector<StackNetwork> networks;
  std::vector<StackVolume> volumes;
  std::vector<StackFile> files;
  std::vector<StackService> services;  // They are in start order.

  static constexpr auto kFields =
      field_list(field(1, "Networks", &Stack::networks), field(2, "Volumes", &Stack::volumes),
                 field(3, "Files", &Stack::files), field(4, "Services", &Stack::services));
  bool operator==(const Stack&) const = default;
};

// When the name of an image is resolved to a digest.
enum class ResolveImage : uint8_t {
  kAlways,   // at each deploy
  kChanged,  // if the image is loaded, or the stack has no digest for its name
  kNot,      // but a service keeps the digest that it has
  kLoaded,   // like `never`, but a new name gets the image that is loaded on this node
};
constexpr auto enum_names(ResolveImage) {
  using enum ResolveImage;
  return std::array{EnumName{kAlways, "always"}, EnumName{kChanged, "changed"},
                    EnumName{kNot, "never"}, EnumName{kLoaded, "loaded"}};
}

// This label of a service has its image as the file names it.
constexpr const char* kImageLabel = "com.docker.stack.image";

}  // namespace es
