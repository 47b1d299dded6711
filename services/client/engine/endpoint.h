#pragma once
// An endpoint says where a daemon is: it is the path of its socket, or an ssh:// URL (SshUrl). Any
// thread can connect to one.

#include <optional>
#include <string>
#include <vector>

#include "platform/linux/os/file_handle.h"
#include "services/client/engine/ssh_process.h"
#include "services/shared/config/settings.h"

namespace es::client {

constexpr std::string_view kDefaultSocket = "/run/edgeswarm/docker.sock";

// An endpoint with this prefix and the name of a context is whichever of its managers answers. Users
// cannot write it.
constexpr std::string_view kContextScheme = "context://";

// Converts unix://PATH or ssh://…, as users write them, to an endpoint. Errors: kInvalid.
Result<std::string> parse_endpoint(const std::string& url);
// The inverse of parse_endpoint().
std::string endpoint_url(const std::string& endpoint);

// Replaces the default endpoint by the socket that the configuration file gives the daemon.
inline std::string configured_endpoint(const std::string& endpoint,
                                       const config::Settings& settings) {
  return endpoint == kDefaultSocket ? config::socket_in(settings.run_dir) : endpoint;
}
inline bool is_ssh_endpoint(const std::string& endpoint) {
  return endpoint.starts_with(kSshScheme);
}

// Returns a blocking stream socket that is connected to the daemon. After shutdown(SHUT_WR), the
// daemon can still send. Over ssh, the end of what the daemon sends ends both directions. Errors:
// kUnavailable with advice, kInvalid, kTimeout, kIo.
Result<os::FileHandle> connect_endpoint(const std::string& endpoint);

// What a board says about itself. The IDs are empty outside a cluster.
struct BoardIdentity {
  bool is_manager = false;
  std::string cluster;
  std::string node;
  std::vector<std::string> managers;
  std::string proof = {};  // the digest of its crypto::manager_proof(); empty if it has sent none
};

// A connection whose daemon has been sent a ping, and has not yet answered. Nothing here waits for
// the network, so a caller can try several boards at once.
class PendingConnection {
 public:
  // For the flags, see SshOptions. Errors: as connect_endpoint().
  static Result<PendingConnection> start(const std::string& endpoint, bool may_prompt,
                                         bool accepts_new_host = false);

  int descriptor() const { return socket_.get(); }
  // Call it when descriptor() is readable. Returns true when the answer is complete. Errors:
  // kUnavailable with advice. Do not call it again after true or an error.
  Result<bool> read_answer();

  // These two need a complete answer.
  BoardIdentity identity() const;
  os::FileHandle take_socket() { return std::move(socket_); }

 private:
  std::string endpoint_;
  os::FileHandle socket_;
  std::optional<SshProcess> ssh_;
  std::string received_;
};

}  // namespace es::client
