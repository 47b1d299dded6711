#pragma once
// A service never starts without the data that it had at a path, unless the user insists
// (docs/internals/design/releases.md#project-files).

#include <cstdint>
#include <string>
#include <vector>

#include "core/model/stack_definition.h"
#include "services/client/stack/deploy_facts.h"

namespace es::client {

struct DataMount {
  enum class Kind : uint8_t {
    kScratch,  // a tmpfs, or a disposable volume
    kAnonymous,  // also the path at which a service mounts nothing, because its image may have a VOLUME
    kVolume,   // named, or a path of the project
    kOutside,  // a host directory, or the device of a volume with options
  };

  Kind kind = Kind::kAnonymous;
  std::string source;  // An anonymous volume has none.
  std::string target;
  bool is_read_only = false;
  bool is_declared = true;  // Without this, only the image can put a volume there.
  bool operator==(const DataMount&) const = default;
};

struct MountChange {
  DataMount before;
  DataMount after;
  bool operator==(const MountChange&) const = default;
};

// Returns the paths at which a service would no longer find what it has there, if that is anything.
std::vector<MountChange> find_mount_changes(const std::vector<DataMount>& before,
                                            const std::vector<DataMount>& after);

// `wanted` is a service whose relative bind mounts are replaced. The result is void if this adds to
// `questions`. Errors: kPrecondition if the service would start without its data.
Status check_keeps_data(const std::string& stack, const StackService& wanted,
                        const DeployFacts& facts, DeployQuestions& questions);

}  // namespace es::client
