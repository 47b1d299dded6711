#include "services/client/engine/endpoint.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>

#include "core/base/text.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/blocking_socket.h"
#include "platform/linux/os/socket_pair.h"
#include "services/client/engine/manager_search.h"
#include "services/shared/http/listen_socket.h"

namespace es::client {

namespace {

constexpr std::string_view kUnixScheme = "unix://";
constexpr std::string_view kPing = "HEAD /_ping HTTP/1.1\r\nHost: docker\r\n\r\n";
// The answer, and what the start-up files of the login shell print before it.
constexpr size_t kMaxPingAnswerBytes = 64 << 10;
// Includes the time to type a password. Equal to the default LoginGraceTime of sshd.
constexpr Duration kLoginTimeout = minutes(2);

// Finds out why the daemon cannot be reached, and adds advice.
Error explain_socket_error(const std::string& path) {
  const std::string where = "cannot connect to the daemon at unix://" + path;
  struct stat file_status{};
  if (::stat(path.c_str(), &file_status) != 0) {
    if (errno == EACCES)
      return unavailable("permission denied for unix://" + path + ": run this command with sudo");
    return unavailable(where + ": no such socket; on a board, start `edgeswarm daemon`" +
                       (path == kDefaultSocket
                            ? "; on a laptop, add the first board with `edgeswarm node add "
                              "USER@HOST`, or select a context with `edgeswarm context use`"
                            : ", or select another socket with -H or --run-dir"));
  }
  if (::access(path.c_str(), W_OK) != 0)
    return unavailable("permission denied for unix://" + path +
                       ": run this command with sudo, or join the group that owns the socket");
  if (!S_ISSOCK(file_status.st_mode)) return unavailable(where + ": not a socket");
  return unavailable(where + ": the daemon is not running; start `edgeswarm daemon`");
}

Result<os::FileHandle> connect_local(const std::string& path) {
  auto socket = http::connect_unix(path);
  if (socket.ok() || socket.error().code != Errc::kUnavailable) return socket;
  return explain_socket_error(path);
}

}  // namespace

Result<std::string> parse_endpoint(const std::string& url) {
  if (is_ssh_endpoint(url)) {
    ES_TRY(const SshUrl parsed, SshUrl::parse(url));
    return parsed.to_string();
  }
  if (!url.starts_with(kUnixScheme) || url.size() == kUnixScheme.size())
    return invalid("must be unix://PATH or ssh://[USER@]HOST[:PORT]");
  return url.substr(kUnixScheme.size());
}

std::string endpoint_url(const std::string& endpoint) {
  return is_ssh_endpoint(endpoint) ? endpoint : std::string(kUnixScheme) + endpoint;
}

// Over ssh, only an answer shows that the login has worked. The ping travels with the command, so
// it costs no round trip of its own.
Result<os::FileHandle> connect_endpoint(const std::string& endpoint) {
  if (endpoint.starts_with(kContextScheme)) {
    ES_TRY(const SelectedBoard board, find_manager(endpoint.substr(kContextScheme.size())));
    if (!board.refusal.empty()) return unavailable(board.refusal);
    return connect_endpoint(board.endpoint);
  }
  if (!is_ssh_endpoint(endpoint)) return connect_local(endpoint);
  ES_TRY(PendingConnection pending, PendingConnection::start(endpoint, true));
  for (;;) {
    if (!os::BlockingSocket(pending.descriptor(), kLoginTimeout, nullptr).wait(POLLIN).ok())
      return Error{Errc::kTimeout, "the daemon at " + endpoint + " did not respond in time"};
    ES_TRY(const bool is_complete, pending.read_answer());
    if (is_complete) return pending.take_socket();
  }
}

Result<PendingConnection> PendingConnection::start(const std::string& endpoint, bool may_prompt,
                                                   bool accepts_new_host) {
  PendingConnection pending;
  pending.endpoint_ = endpoint;
  if (is_ssh_endpoint(endpoint)) {
    ES_TRY(const SshUrl url, SshUrl::parse(endpoint));
    ES_TRY(os::SocketPair pair, os::socket_pair(os::Blocking::kYes));
    pending.socket_ = std::move(pair.near);
    const std::string command = "edgeswarm system dial-stdio" +
                                (url.socket.empty() ? "" : " -H " + endpoint_url(url.socket));
    ES_TRY(SshProcess ssh, SshProcess::start(url, command,
                                             {.input = pair.far.get(),
                                              .output = pair.far.get(),
                                              .may_prompt = may_prompt,
                                              .accepts_new_host = accepts_new_host}));
    pending.ssh_.emplace(std::move(ssh));
  } else {
    ES_TRY(pending.socket_, connect_local(endpoint));
  }
  // If this fails, so does read_answer(), which knows why.
  send(pending.descriptor(), kPing.data(), kPing.size(), MSG_NOSIGNAL);
  return pending;
}

Result<bool> PendingConnection::read_answer() {
  std::array<char, 1'024> buffer;
  const ssize_t length = recv(descriptor(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (length < 0 && (errno == EINTR || errno == EAGAIN)) return false;
  if (length <= 0) {
    const int exit_code = ssh_ ? ssh_->wait() : 0;
    if (exit_code != 0) return ssh_->failure(exit_code);
  } else if (received_.size() < kMaxPingAnswerBytes) {
    received_.append(buffer.data(), static_cast<size_t>(length));
    return received_.find("HTTP/1.1 ") != received_.npos && received_.ends_with("\r\n\r\n");
  }
  return unavailable("no daemon answers at " + endpoint_url(endpoint_));
}

BoardIdentity PendingConnection::identity() const {
  const auto header = [this](const std::string& name) {
    const size_t at = received_.find("\r\n" + name + ": ");
    if (at == received_.npos) return std::string();
    const size_t start = at + name.size() + 4;
    return received_.substr(start, received_.find('\r', start) - start);
  };
  const std::string proof = header("Edgeswarm-Manager-Proof");
  const std::string managers = header("Edgeswarm-Managers");
  const std::vector<std::string_view> ids = split_nonempty(managers, ',');
  return {header("Swarm") == "active/manager",
          header("Edgeswarm-Cluster"),
          header("Edgeswarm-Node"),
          {ids.begin(), ids.end()},
          proof.empty() ? "" : layers::digest_of(proof)};
}

}  // namespace es::client
