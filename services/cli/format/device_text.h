#pragma once
// The devices of a node, for `device ls` and `node inspect --pretty`.

#include <string>

#include "services/json/json_fwd.h"

namespace es::cli {

// "0403:6001 A50285BI"; empty if the device is not on USB.
std::string usb_text(const json::Json& device);
// The texts in the list at `pointer`, separated by commas.
std::string device_list_text(const json::Json& device, const char* pointer);
// Formats the member "Devices" of a node's description; empty if there are none.
std::string device_lines(const json::Json& devices);

}  // namespace es::cli
