#pragma once
// Successor: a daemon that takes over from this process in an upgrade, with the same arguments. What
// it inherits is an interface between versions (docs/internals/formats/upgrade.md).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/crypto/secret.h"
#include "platform/linux/os/file_handle.h"

namespace es::daemon {

// If this process is on trial: the feature level that it must not exceed.
std::optional<uint32_t> trial_feature_level();

// Returns the unlock key that the predecessor has passed on; empty if there is none. Call it once,
// before there are threads.
crypto::Secret take_unlock_key();

class Successor {
 public:
  // `unlock_key` may be empty. It is passed in a pipe, so it reaches no disk.
  Successor(std::string program, std::string_view unlock_key);

  // Makes it a daemon on trial, which reports to this socket instead of to systemd.
  void put_on_trial(uint32_t feature_level, const std::string& notify_socket);

  // Replaces this process. Returns only after a failure, and errno says why. Async-signal-safe.
  void exec() const;

 private:
  void set_variable(std::string_view name, const std::string& value);
  void update_pointers();

  const std::string program_;
  std::vector<std::string> arguments_;
  std::vector<std::string> environment_;
  std::vector<char*> pointers_;  // to the arguments, null, to the environment, null
  os::FileHandle key_pipe_;
};

}  // namespace es::daemon
