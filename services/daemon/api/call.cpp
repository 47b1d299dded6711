#include "services/daemon/api/call.h"

#include "core/base/text.h"
#include "services/daemon/api/command_entry.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::api {

int status_of(Errc code) {
  switch (code) {
    case Errc::kInvalid:
    case Errc::kPrecondition:
      return 400;
    case Errc::kNotFound:
      return 404;
    case Errc::kConflict:
      return 409;
    case Errc::kUnauthorized:
      return 403;
    case Errc::kUnavailable:
      return 503;
    case Errc::kLimit:
      return 429;
    case Errc::kUnsupported:
      return 501;
    case Errc::kOutOfSequence:  // as Docker does; clients check the message
    case Errc::kCorrupt:
    case Errc::kIo:
      return 500;
    case Errc::kTimeout:
      return 504;
  }
  return 500;
}

Result<Version> Call::version(std::string_view what) const {
  const std::string_view text = query("version");
  if (const auto index = whole_number<uint64_t>(text)) return Version{*index};
  return invalid("invalid " + std::string(what) + " version '" + std::string(text.substr(0, 32)) +
                 "'");
}

Result<std::optional<WallTime>> Call::time(std::string_view name) const {
  const std::string_view text = query(name);
  if (text.empty()) return std::optional<WallTime>();
  const auto time = json::parse_timestamp(text);
  if (!time.ok())
    return invalid("invalid value for \"" + std::string(name) + "\": " + time.error().message);
  return std::optional<WallTime>(*time);
}

void Call::reply(const Json& document, int status) const {
  responder.send({status, {{"Content-Type", "application/json"}}, json::print(document) + "\n"});
}

void Call::reply_empty(int status) const { responder.send({status, {}, {}}); }

void Call::reply_warnings(const std::vector<std::string>& warnings) const {
  if (warnings.empty()) return reply_empty();
  reply({{"Warnings", warnings}});
}

void Call::fail(const Error& error) const {
  const bool is_stale = error.code == Errc::kOutOfSequence;
  responder.send(http::error_response(status_of(error.code), error.message,
                                      is_stale ? Reason::kOutOfSequence : error.reason));
}

void submit_then(const CallPtr& call, orchestrator::Command command,
                 std::function<void(const orchestrator::CommandResult&)> next) {
  const state::Tables* const tables = call->cluster.tables();
  auto entry = tables != nullptr ? command_entry(command, *tables,
                                                 author_of_request(call->request, call->responder))
                                 : std::nullopt;
  call->cluster.submit(std::move(command), Call::then<orchestrator::CommandResult>(
                                               call, [call, entry = std::move(entry),
                                                      next = std::move(next)](const auto& result) {
                                                 if (entry) call->monitor.add_to_history(*entry);
                                                 next(result);
                                               }));
}

void submit_for_status(const CallPtr& call, orchestrator::Command command, int status) {
  submit_then(call, std::move(command), [call, status](const auto&) { call->reply_empty(status); });
}

void submit_for_warnings(const CallPtr& call, orchestrator::Command command) {
  submit_then(call, std::move(command),
              [call](const auto& result) { call->reply_warnings(result.warnings); });
}

void submit_in_turn(const CallPtr& call, std::vector<orchestrator::Command> commands,
                    std::function<void()> done) {
  if (commands.empty()) return done();
  orchestrator::Command first = std::move(commands.front());
  commands.erase(commands.begin());
  submit_then(call, std::move(first),
              [call, rest = std::move(commands), done](const auto&) mutable {
                submit_in_turn(call, std::move(rest), done);
              });
}

}  // namespace es::daemon::api
