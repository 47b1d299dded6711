#include "services/cli/client/one_off.h"

#include "core/base/text.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/cancellation.h"
#include "services/cli/client/document.h"
#include "services/cli/client/upgrade.h"
#include "services/cli/progress/wait.h"

namespace es::cli {

namespace {

constexpr Duration kOneOffPollInterval = milliseconds(100);
// How long the container may wait for a node or its data, and how long it may take to go.
constexpr Duration kOneOffTimeout = seconds(15);

Result<std::string> full_service_name(EngineClient& engine, const std::string& name) {
  std::vector<std::string> found;
  bool is_full = false;
  ES_CHECK(engine.for_each("/services", [&](const Json& service) {
    const std::string own = text_at(service, "/Spec/Name");
    is_full = is_full || own == name;
    if (own == text_at(service, "/Spec/Labels/com.docker.stack.namespace") + "_" + name)
      found.push_back(own);
    return Status();
  }));
  if (is_full || found.empty()) return name;
  if (found.size() == 1) return found[0];
  return invalid("several stacks have a service " + name + "; use one of " +
                 joined_with(found, ", "));
}

}  // namespace

Result<std::string> OneOffTask::start(const std::string& service,
                                      const std::vector<std::string>& args) {
  EngineClient engine(endpoint_);
  ES_TRY(const std::string original, full_service_name(engine, service));
  uint64_t random = 0;
  crypto::fill_random(&random, sizeof random);
  name_ = original.substr(0, 50) + "-run-" + hex_text(random, 8);
  ES_TRY(lease_, upgrade(engine, "/edgeswarm/v1/services/" + path_escape(original) + "/one-off",
                         json::print({{"Name", name_}, {"Args", args}})));
  for (Instant waiting_since = kNever;; sleep_for(kOneOffPollInterval)) {
    ES_TRY(const Json tasks,
           engine.get("/tasks" + query({{"filters", filters_document({"service=" + name_})}})));
    const Json task = tasks.empty() ? Json() : tasks.front();
    task_id_ = text_at(task, "/ID");
    if (text_at(task, "/Status/State") == "running") break;
    const std::string error = text_at(task, "/Status/Err");
    const bool waits =
        tasks.empty() || !error.empty() || value_at(task, "/Status").contains("Wait");
    waiting_since = waits ? earlier(waiting_since, os::steady_now()) : kNever;
    if (text_at(task, "/DesiredState") == "shutdown" ||
        (waits && os::steady_now() - waiting_since > kOneOffTimeout))
      return precondition("cannot start a container of " + original + ": " +
                          (error.empty() ? text_at(task, "/Status/Message") : error));
  }
  return task_id_;
}

OneOffTask::~OneOffTask() {
  EngineClient engine(endpoint_);
  if (!lease_ || !engine.remove("/services/" + name_).ok() || task_id_.empty()) return;
  const Instant deadline = os::steady_now() + kOneOffTimeout;
  while (os::steady_now() < deadline && engine.get("/tasks/" + task_id_).ok())
    sleep_for(kOneOffPollInterval);
}

}  // namespace es::cli
