#pragma once
// Receive packet steering (Documentation/networking/scaling.rst of Linux). A board has one queue for
// its uplink, so one processor would unpack, filter and deliver the packets of all tasks.

#include <string>

namespace es::network {

// Spreads the connections that arrive at this device over the processors that this process may use.
// No effect if the kernel cannot do it.
void steer_packets(const std::string& device);

}  // namespace es::network
