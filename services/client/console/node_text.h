#pragma once
// The devices and the floating address of a node, as text for people.

#include <string>

#include "services/client/console/document.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

// "0403:6001 A50285BI"; empty if the device is not on USB.
std::string usb_text(const json::Json& device);
// Formats the member "Devices" of a node's description; empty if there are none.
std::string device_lines(const json::Json& devices);

// Returns one line with the address, its holder and any error. `floating`: Swarm.FloatingAddr of
// /info.
std::string floating_text(const Json& floating);

}  // namespace es::client
