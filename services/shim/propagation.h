#pragma once
// The propagation type of a mount; see mount_namespaces(7). A bind mount with the propagation
// "shared" or "slave" is silently private if its source is.

namespace es::shim {

struct Propagation {
  bool is_shared = false;
  bool is_slave = false;
};

// Of the mount that contains `path`; private if that cannot be found out. May block on a file
// server.
Propagation propagation_of(const char* path);

}  // namespace es::shim
