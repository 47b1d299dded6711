#pragma once
// LocalLogs: the logs that this node can send, which are those of its own tasks and the saved ones.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "services/daemon/logs/log_stream.h"
#include "services/daemon/logs/saved_log_store.h"

namespace es::daemon {

class LocalLogs {
 public:
  LocalLogs(loop::Loop& loop, loop::Post post, SavedLogStore::Options options, Logger log)
      : loop_(loop), saved_(loop, std::move(post), std::move(options), std::move(log)) {}

  SavedLogStore& saved() { return saved_; }
  // See LogSender for the two functions. The sender must not outlive this object.
  // Errors: those of LogSource::open().
  Result<StreamRelay::Endpoint> send(const wire::LogRequest& request,
                                     std::function<std::string()> directory,
                                     std::function<bool()> has_task_ended) {
    ES_TRY(LogSource source, LogSource::open(request, directory(), saved_.find(request.task)));
    return {std::make_shared<LogSender>(loop_, watch_, std::move(source), std::move(directory),
                                        std::move(has_task_ended))};
  }

 private:
  loop::Loop& loop_;
  SavedLogStore saved_;
  LogWatch watch_{loop_};
};

}  // namespace es::daemon
