#pragma once
// The API routes that access this machine's containers and disk. Work that may block runs as a job.
// Only the loop's thread touches a Call.

#include <list>
#include <map>
#include <memory>
#include <span>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/mirrors/local_mirrors.h"
#include "platform/linux/runtime/container_runtime.h"
#include "services/daemon/api/router.h"

namespace es::daemon::container_api {

using api::CallPtr;
using json::Json;

struct Exec;

// These routes, and the state that they share. It lives as long as the daemon.
struct Context : api::Extension {
  // Each job has a thread, and an exec keeps it as long as its command has a client or a terminal.
  // Further requests are refused, with a message that repeats the number.
  static constexpr size_t kMaxJobs = 64;

  Context(loop::Loop& on, loop::Post to_loop, const layers::LayerStore& layers,
          std::function<runtime::ContainerRuntime*()> containers);

  loop::Loop& event_loop;
  const layers::LayerStore& store;
  // The result is not null while there are tasks. Do not keep it.
  std::function<runtime::ContainerRuntime*()> runtime;
  // The result is null outside a cluster. Do not keep it.
  std::function<mirrors::LocalMirrors*()> mirrors = [] { return nullptr; };
  std::function<void()> expect_load = [] {};  // see LocalImages::expect_load()
  std::list<std::shared_ptr<Exec>> execs;     // the oldest first
  // By the ID of the exec: waits for the end of a command that no longer needs a job.
  std::map<std::string, loop::Readable> exec_ends;
  std::map<TaskId, std::unique_ptr<api::Subscription>> stop_deadlines;
  const loop::Post post;
  loop::Jobs jobs;
};

// Pre: the call is for one of these routes.
inline Context& context_of(const CallPtr& call) { return static_cast<Context&>(*call->extension); }
// Errors: kLimit if kMaxJobs are running.
Status check_job_limit(const Context& context);

// Runs `work` as a job, and responds with its result.
void reply_later(const CallPtr& call, std::function<Result<Json>(const loop::Job&)> work);
// Sends a tar archive as fast as the client reads it. Blocks the job. Call finish_archive() when
// that has ended.
Status send_archive(const loop::Job& job, const api::Call& call, http::Headers headers,
                    layers::ByteSource& archive);
// Returns a function that sends the next part of any such response, on the job's thread. The first
// part begins the response. Both arguments outlive it.
std::function<Status(std::string_view)> response_sink(const loop::Job& job, const api::Call& call,
                                                      http::Headers headers);
void finish_archive(const api::Call& call, const Status& sent);
// Passes the body of the request to `work`, which runs as a job.
using ReadArchive = std::function<Status(const loop::Job&, layers::ByteSource&)>;
std::unique_ptr<http::BodySink> receive_archive(const CallPtr& call, ReadArchive work,
                                                Done<void> done);
// The handler of such a route for a request without a body.
void refuse_empty_archive(const CallPtr& call);

// Adds a container event to the event log. `more`: additional attributes.
void publish_event(const api::Call& call, const Task& task, std::string action, Labels more = {});

// Each is defined in the file with its name.
std::span<const api::Route> exec_routes();
std::span<const api::Route> copy_routes();
std::span<const api::Route> process_routes();
std::span<const api::Route> stats_routes();
std::span<const api::Route> disk_routes();
std::span<const api::Route> layer_routes();
std::span<const api::Route> volume_archive_routes();
std::span<const api::Route> volume_snapshot_routes();

}  // namespace es::daemon::container_api
