#pragma once
// StickOfferer: a worker's side of a stick (docs/internals/formats/bundle.md#from-a-worker). It decides
// nothing about the bundle. Its functions block.

#include <string>

#include "core/wire/stick_stream.h"
#include "platform/linux/os/file_handle.h"
#include "services/client/engine/engine_client.h"

namespace es::client::channel {

class StickOfferer {
 public:
  // `engine` outlives this object.
  explicit StickOfferer(const EngineClient& engine) : engine_(engine) {}

  // Connects to a manager. Errors: kUnavailable; those of the API.
  Result<std::string> site_name();
  // Returns the manager's last message. If none has come, only its error is set.
  wire::StickRequest offer(const std::string& path);

 private:
  Result<wire::StickRequest> offer_once(const std::string& path);

  const EngineClient& engine_;
  os::FileHandle stream_;  // on which no bundle has been offered yet
};

}  // namespace es::client::channel
