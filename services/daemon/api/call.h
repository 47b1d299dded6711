#pragma once
// Call: an API request while it is processed, with the objects that it needs and functions for the
// response. All callbacks of a request share it.

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/log.h"
#include "core/base/result.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/api/failed_lookups.h"
#include "services/daemon/api/streams/event_log.h"
#include "services/shared/http/responder.h"
#include "services/shared/json/json.h"
#include "services/shared/json/read.h"

namespace es::daemon::api {

using json::Json;

// Returns the HTTP status for an error.
int status_of(Errc code);

struct Extension;

class Call : public Backends {
 public:
  Call(const Backends& backends, EventLog& event_log, FailedLookups& lookups,
       http::Request received, http::Responder client)
      : Backends(backends),
        events(event_log),
        failed_lookups(lookups),
        request(std::move(received)),
        responder(std::move(client)) {}

  std::string_view query(std::string_view name) const { return request.target.parameter(name); }
  bool flag(std::string_view name) const { return request.target.flag(name); }
  // Returns the path segments that matched a {…} of the route's pattern, in order.
  const std::string& argument(size_t index) const { return arguments.at(index); }

  // Parses the body as JSON. Errors: kInvalid, also for an empty body; kLimit.
  Result<Json> body() const { return json::parse(request.body); }
  // Reads the body into a T. Errors: those of body() and json::read().
  template <class T>
  Result<T> body_as() const {
    ES_TRY(const Json document, body());
    T value{};
    ES_CHECK(json::read(document, value));
    return value;
  }
  // Returns the number in ?version=. The error names `what`. Errors: kInvalid.
  Result<Version> version(std::string_view what) const;
  // Returns the time in the parameter `name`, which has a format of json::parse_timestamp(), or
  // nothing if it is empty. Errors: kInvalid.
  Result<std::optional<WallTime>> time(std::string_view name) const;

  void reply(const Json& document, int status = 200) const;
  void reply_empty(int status = 200) const;
  // Sends {"Warnings": [...]}, or no body if there are none. Docker's clients ignore the body of
  // a response that has none in Docker.
  void reply_warnings(const std::vector<std::string>& warnings) const;
  void fail(const Error& error) const;

  // Wraps a function that handles a result. If the result is an error, sends it as the response
  // instead.
  template <class T, class Then>
  static Done<T> then(std::shared_ptr<Call> call, Then next) {
    return [call = std::move(call), next = std::move(next)](Result<T> result) {
      if (!result.ok()) return call->fail(result.error());
      if constexpr (std::is_void_v<T>)
        next();
      else
        next(std::move(result).value());
    };
  }

  EventLog& events;
  FailedLookups& failed_lookups;
  http::Request request;
  http::Responder responder;
  std::vector<std::string> arguments;
  Logger log;
  Extension* extension = nullptr;  // null if the API has none
  // The call has come through ReadOnlyApi, so its response must leave out what gives access.
  bool is_read_only = false;
};

using CallPtr = std::shared_ptr<Call>;

// Each submits the command, and responds with its error if it fails. After a success, they call
// `next`, respond without a body, or respond with the command's warnings.
void submit_then(const CallPtr& call, orchestrator::Command command,
                 std::function<void(const orchestrator::CommandResult&)> next);
void submit_for_status(const CallPtr& call, orchestrator::Command command, int status = 200);
void submit_for_warnings(const CallPtr& call, orchestrator::Command command);

// Submits each command when the one before it has succeeded, and then calls `done`. The first error
// becomes the response.
void submit_in_turn(const CallPtr& call, std::vector<orchestrator::Command> commands,
                    std::function<void()> done);

// If `expression` fails, responds with the error and returns from the handler.
#define ES_REPLY_CHECK(call, expression)                      \
  do {                                                        \
    if (const Status es_reply = (expression); !es_reply.ok()) \
      return (call)->fail(es_reply.error());                  \
  } while (false)
#define ES_REPLY_TRY(declaration, call, expression) \
  ES_REPLY_TRY_INNER(ES_CONCAT(es_reply_, __LINE__), declaration, call, expression)
#define ES_REPLY_TRY_INNER(name, declaration, call, expression) \
  auto name = (expression);                                     \
  if (!name.ok()) return (call)->fail(name.error());            \
  declaration = std::move(name).value()

}  // namespace es::daemon::api
