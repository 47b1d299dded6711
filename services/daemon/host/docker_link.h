#pragma once
// DockerLink: the symbolic link from Docker's socket path to this daemon's socket, with which the
// docker CLI needs no -H. It never replaces anything. dockerd and systemd's docker.socket remove
// the link when they start, as they do with a stale socket.

#include <string>

namespace es::daemon {

class DockerLink {
 public:
  // Makes the link if its path is free, and `socket` is at its default path: a second daemon on
  // the machine, as in a test, must not take the docker CLI. A failure is ignored.
  explicit DockerLink(const std::string& socket);
  // Removes the link, also that of a daemon that was killed, but not what has replaced it.
  ~DockerLink();
  DockerLink(const DockerLink&) = delete;
  DockerLink& operator=(const DockerLink&) = delete;

 private:
  bool is_default_;
};

}  // namespace es::daemon
