#pragma once
// The routes of the API that reach into this machine: into its containers, and its disk. What may
// block runs as a job. Only the loop's thread touches a Call.

#include <list>
#include <map>
#include <memory>
#include <vector>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/runtime/container_runtime.h"
#include "services/api/router.h"

namespace es::container_api {

using api::CallPtr;
using json::Json;

struct Exec;

struct Local {
  static constexpr size_t kMaxJobs = 64;  // more are refused

  Local(loop::Post post, const layers::LayerStore& layers,
        std::function<runtime::ContainerRuntime*()> containers)
      : store(layers), runtime(std::move(containers)), jobs(std::move(post), kMaxJobs) {}

  const layers::LayerStore& store;
  std::function<runtime::ContainerRuntime*()>
      runtime;                             // not null while there are tasks; do not keep it
  std::list<std::shared_ptr<Exec>> execs;  // the oldest first
  std::map<TaskId, std::unique_ptr<api::Subscription>> stop_deadlines;
  loop::Jobs jobs;
};

std::vector<api::Route> routes();

inline Local& local_of(const CallPtr& call) { return *call->control.local(); }
// Errors: kLimit.
Status check_room_for_job(const Local& local);

// Answers with the result of a job.
void reply_later(const CallPtr& call, std::function<Result<Json>(const loop::Job&)> work);
// Sends a tar archive as fast as the client reads it. Blocks the job. Call finish_archive() when
// that has ended.
Status send_archive(const loop::Job& job, const api::Call& call, http::Headers headers,
                    layers::ByteSource& archive);
void finish_archive(const api::Call& call, const Status& sent);

// Adds an event of the container.
void announce(const api::Call& call, const Task& task, std::string action, Labels more = {});

// In the files with these names
std::span<const api::Route> exec_routes();
std::span<const api::Route> copy_routes();
std::span<const api::Route> process_routes();
std::span<const api::Route> stats_routes();
std::span<const api::Route> disk_routes();

}  // namespace es::container_api
