#pragma once
// The profiles of NetworkManager, and two faults of Raspberry Pi OS 13 that can take a board off its network
// for good (docs/internals/design/boards.md#networkmanager). All functions block.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/cancellation.h"

namespace es::board {

// Returns true if a radio has no link, although NetworkManager has a profile for Wi-Fi.
bool has_unconnected_wifi();

// Lets NetworkManager try the profiles again that it has given up for want of a password. It touches no
// other profile, and no link. Errors: those of os::ask_program().
Status retry_failed_handshakes(const os::Cancellation& cancellation);

// Returns the files in /etc/netplan that a power cut can empty. There are none on other systems.
std::vector<std::string> fragile_netplan_files();

// Replaces one of those by a file of NetworkManager, and leaves the connection as it is. Errors, after which
// nothing has changed: kPrecondition if the copy might mean something else; kIo.
Status make_profile_durable(const std::string& netplan_file);

}  // namespace es::board
