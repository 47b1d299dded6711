#include "services/daemon/streams/remote_access.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>

#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/transport/native_address.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/router.h"

namespace es::daemon {

namespace {

using wire::StreamPurpose;

// A connection inside one machine succeeds or fails at once, unless the task's backlog is full.
constexpr timeval kPortConnectTimeout{0, 500'000};

// Blocks. Tries each address, because a program may listen at only one of them.
Result<os::FileHandle> connect_inside(const dataplane::NetworkNamespace& inside,
                                      const std::vector<std::string>& ips, uint16_t port) {
  for (const std::string& ip : ips) {
    ES_TRY(const sockaddr_storage address, transport::to_native({ip, port}));
    os::FileHandle socket = inside.open_socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC);
    setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kPortConnectTimeout, sizeof(timeval));
    const socklen_t size =
        address.ss_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), size) == 0)
      return socket;
  }
  return unavailable("nothing in the task accepts connections at port " + std::to_string(port));
}

Error remote_exec_forbidden() {
  return {Errc::kUnauthorized,
          "it has the setting remote-exec = no; run this command on that board"};
}

bool is_allowed_on_stream(const wire::StreamTarget& target, std::string_view method,
                          std::string_view path) {
  const std::string_view bare = api::without_version(path).value_or({});
  // Returns true if the request has this route, and names `object`, unless that is empty.
  const auto is = [&](std::string_view its_method, std::string_view pattern,
                      const std::string& object = {}) {
    const auto arguments = api::match(pattern, bare);
    return method == its_method && arguments && (object.empty() || arguments->front() == object);
  };
  if (const auto* access = std::get_if<wire::VolumeAccess>(&target))
    return is("GET", "/edgeswarm/v1/volumes/{}/export", access->volume) ||
           is("POST", "/edgeswarm/v1/volumes/{...}/snapshot", access->volume) ||
           is("GET", "/edgeswarm/v1/volumes/{...}/size", access->volume) ||
           is("PUT", "/edgeswarm/v1/volumes/{...}/import", access->volume) ||
           is("DELETE", "/volumes/{}", access->volume);
  const auto* access = std::get_if<wire::TaskAccess>(&target);
  if (access == nullptr)
    return is("GET", "/images/get") || is("GET", "/volumes/{}") || is("GET", "/system/df") ||
           is("GET", "/containers/json") || is("GET", "/containers/{}/stats") ||
           is("PUT", "/edgeswarm/v1/volumes/{}/merge-preview");
  const std::string task = access->task.to_string();
  if (access->purpose == StreamPurpose::kExec)
    return is("POST", "/containers/{}/exec", task) || is("POST", "/containers/{}/restart", task);
  if (access->purpose == StreamPurpose::kCopy)
    return (method == "HEAD" || method == "GET" || method == "PUT") &&
           is(method, "/containers/{}/archive", task);
  // The ID of an exec is random, and only a stream for exec can learn one.
  return access->purpose == StreamPurpose::kInspect &&
         (is("GET", "/containers/{}/top", task) || is("GET", "/containers/{}/stats", task) ||
          is("POST", "/exec/{}/start") || is("POST", "/exec/{}/resize") ||
          is("GET", "/exec/{}/json"));
}

}  // namespace

// Serves the one connection of a stream.
class RemoteAccess::Session final : private http::Handler {
 public:
  Session(loop::Loop& loop, http::Handler& api, const wire::StreamTarget& target)
      : api_(api),
        target_(target),
        server_(std::move(http::Server::open(loop, {}, *this)).value()) {}
  ~Session() override { server_->close(); }

  http::Server& server() { return *server_; }

 private:
  bool allows(const http::Request& request) const {
    return is_allowed_on_stream(target_, request.method, request.target.path);
  }
  std::unique_ptr<http::BodySink> stream(const http::Request& head,
                                         const http::Responder& responder) override {
    return allows(head) ? api_.stream(head, responder) : nullptr;
  }
  void handle(http::Request request, http::Responder responder) override {
    if (allows(request)) return api_.handle(std::move(request), std::move(responder));
    responder.send(http::error_response(403, "this stream does not allow this request"));
  }

  http::Handler& api_;
  const wire::StreamTarget target_;
  const std::unique_ptr<http::Server> server_;
};

RemoteAccess::RemoteAccess(const Resources& resources, const api::TaskBackend& tasks,
                           http::Handler& api, loop::Jobs& jobs)
    : node_(resources),
      tasks_(tasks),
      api_(api),
      jobs_(jobs),
      log_(resources.log.with_component("api")) {}

RemoteAccess::~RemoteAccess() = default;

void RemoteAccess::connect(NodeId from, const wire::StreamTarget& target,
                           Done<StreamRelay::Accepted> done) {
  if (is_closing_) return done(unavailable("its daemon is stopping"));
  if (const auto* task = std::get_if<wire::TaskAccess>(&target))
    return connect_task(from, *task, std::move(done));
  if (const auto* volume = std::get_if<wire::VolumeAccess>(&target))
    return done(serve_volume(from, *volume));
  // No setting forbids this: any member can fetch this node's layers, and the rest is no secret
  // from a manager.
  if (std::holds_alternative<wire::NodeAccess>(target)) return done(serve_api(target));
  done(invalid("it does not serve this kind of stream"));
}

void RemoteAccess::connect_task(NodeId from, const wire::TaskAccess& target,
                                Done<StreamRelay::Accepted> done) {
  const std::vector<Task> tasks = tasks_.local_tasks();
  const auto task = std::ranges::find(tasks, target.task, &Task::id);
  if (task == tasks.end() || !container_runs(task->status))
    return done(conflict("the task does not run there"));
  if (target.purpose != StreamPurpose::kInspect && from != task->node_id) {
    const std::string purpose(to_string(target.purpose));
    const std::string name = api::full_task_name(*task);
    if (!node_.settings.allows_remote_exec) {
      log_.warn("remote access refused", {{"purpose", purpose}, {"task", name}, {"manager", from}});
      return done(remote_exec_forbidden());
    }
    // With a message of its own, no flood of forwarded connections suppresses an exec's line.
    if (target.purpose == StreamPurpose::kExec)
      log_.info("remote exec accepted", {{"task", name}, {"manager", from}});
    else
      log_.info("remote access accepted",
                {{"purpose", purpose}, {"task", name}, {"manager", from}});
  }
  if (target.purpose == StreamPurpose::kPortForward)
    return connect_port(*task, target.port, std::move(done));
  done(serve_api(target));
}

Result<StreamRelay::Accepted> RemoteAccess::serve_volume(NodeId from,
                                                         const wire::VolumeAccess& target) {
  ES_CHECK(check_data_name(target.volume));
  if (!node_.settings.allows_remote_exec) {
    log_.warn("remote access refused", {{"volume", target.volume}, {"manager", from}});
    return remote_exec_forbidden();
  }
  log_.info("remote access accepted", {{"volume", target.volume}, {"manager", from}});
  return serve_api(target);
}

StreamRelay::Accepted RemoteAccess::serve_api(const wire::StreamTarget& target) {
  return StreamRelay::Serve([this, target](os::FileHandle socket) {
    std::erase_if(sessions_, [](const auto& one) { return one->server().connection_count() == 0; });
    sessions_.push_back(std::make_unique<Session>(node_.loop, api_, target));
    sessions_.back()->server().adopt(std::move(socket));
  });
}

void RemoteAccess::connect_port(const Task& task, uint16_t port, Done<StreamRelay::Accepted> done) {
  const runtime::ContainerRuntime* const runtime = node_.containers.runtime();
  if (runtime == nullptr) return done(unavailable("it cannot run containers"));
  auto file = runtime->open_proc_file(task.id, "ns/net");
  if (!file.ok()) return done(file.error());
  std::vector<std::string> ips{"127.0.0.1", "::1"};
  for (const NetworkAddress& one : task.addresses) ips.push_back(ipv4_text(one.address));
  jobs_.start<StreamRelay::Accepted>(
      [ips, port, file = std::make_shared<os::FileHandle>(std::move(*file))](
          const loop::Job&) -> Result<StreamRelay::Accepted> {
        ES_TRY(const auto inside,
               dataplane::NetworkNamespace::open("/proc/self/fd/" + std::to_string(file->get())));
        return StreamRelay::reaching(connect_inside(inside, ips, port));
      },
      std::move(done));
}

void RemoteAccess::close() {
  is_closing_ = true;
  for (const auto& session : sessions_) session->server().close();
}

bool RemoteAccess::is_closed() const {
  return std::ranges::all_of(sessions_, [](const auto& one) { return one->server().is_closed(); });
}

}  // namespace es::daemon
