#pragma once
// A service never starts without the data that it had at a path, unless the user insists
// (docs/internals/design/releases.md#project-files).

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/schema/stack.h"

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

struct DeployedService {
  ServiceId id;
  json::Json spec;
};

// `wanted` is a service whose relative bind mounts are resolved. Errors: kPrecondition if it would
// start without its data; those of the daemon.
Status check_keeps_data(EngineClient& engine, const std::string& stack,
                        const DeployedService& deployed, const schema::StackObject& wanted);

}  // namespace es::client
