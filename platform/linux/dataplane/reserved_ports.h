#pragma once
// ReservedPorts: binds published ports, so that no other program of the node can. DNAT would take
// that program's packets. A program that listens already, perhaps sshd, keeps its port.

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
  // Binds the port if it is free. Idempotent.
  Availability reserve(const PortKey& port);
  // A bound UDP socket swallows the datagrams that no DNAT takes, and their sender waits in vain.
  // This makes the kernel refuse them in a family without a backend.
  void set_backends(const PortKey& port, bool has_ipv4, bool has_ipv6) const;
  void release(const PortKey& port) { sockets_.erase(port); }

 private:
  // One for each family. Bound, but they do not listen.
  std::map<PortKey, std::vector<os::FileHandle>> sockets_;
};

// Finds the programs that listen at the port. `table`: a file such as /proc/net/tcp, see proc(5).
Availability availability_in(std::string_view table, const PortKey& port);

}  // namespace es::dataplane
