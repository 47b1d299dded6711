#pragma once
// ReservedPorts: keeps published ports from other programs of the node. The kernel passes packets
// for these ports on, so such a program would listen in vain; and one that listens already, perhaps
// the only way to log in, must go on to get its packets.

#include <cstdint>
#include <map>
#include <string_view>

#include "core/model/endpoint.h"
#include "platform/linux/os/file_handle.h"

namespace es::dataplane {

enum class Availability : uint8_t {
  kFree,
  kNotAtLocalhost,  // a program uses it only there, such as systemd-resolved at 127.0.0.53
  kTaken,
};

class ReservedPorts {
 public:
  Availability reserve(const PortKey& port);
  void release(const PortKey& port) { sockets_.erase(port); }

 private:
  // One for each family. Bound, but they do not listen.
  std::map<PortKey, std::vector<os::FileHandle>> sockets_;
};

// Finds the programs that listen at the port. `table`: a file such as /proc/net/tcp, see proc(5).
Availability availability_in(std::string_view table, const PortKey& port);

}  // namespace es::dataplane
