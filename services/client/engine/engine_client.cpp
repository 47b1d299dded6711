#include "services/client/engine/engine_client.h"

#include <unistd.h>
#include <algorithm>
#include <array>
#include <cstdlib>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/engine/endpoint.h"
#include "services/shared/json/response.h"

namespace es::client {

namespace {

constexpr std::string_view kVersionPrefix = "/v1.47";
// Must exceed the slowest request, a join: it may search the LAN for the cluster, and try several
// managers for a certificate.
constexpr int kResponseTimeoutMs = 120'000;

Errc errc_of_status(int status) {
  switch (status) {
    case 400:
      return Errc::kInvalid;
    case 403:
      return Errc::kUnauthorized;
    case 404:
      return Errc::kNotFound;
    case 409:
      return Errc::kConflict;
    case 501:
      return Errc::kUnsupported;
    case 503:
      return Errc::kUnavailable;
    default:
      return Errc::kIo;
  }
}

struct Replacement {
  std::string_view from;
  std::string_view to;
};

// "TaskTemplate.ContainerSpec.Mounts[0]: why" -> "--mount: why". Users of the command line do not
// see the JSON document to which the API's errors refer.
std::string replace_field_path(const std::string& message,
                               const EngineClient::FlagLookup& flag_of) {
  const size_t end = message.find(": ");
  const std::string field_path = message.substr(0, end);
  const bool is_sentence = field_path.find_first_of(" /~\"'") != std::string::npos;
  if (end == std::string::npos || is_sentence) return message;
  // A flag sets whole elements of a list, so the index is dropped.
  std::string pointer = "/" + field_path.substr(0, field_path.find('['));
  std::ranges::replace(pointer, '.', '/');
  if (const std::string flag = flag_of(pointer); !flag.empty()) return flag + message.substr(end);
  const bool is_field_path = field_path.starts_with("TaskTemplate.") ||
                             field_path == "ContainerSpec" || field_path == "TaskSpec" ||
                             field_path == "meta";
  return is_field_path ? message.substr(end + 2) : message;
}

// Replaces terms in the API's messages, which are Docker's: for example, "swarm" with "cluster".
std::string translate_docker_terms(std::string message) {
  constexpr std::array kReplacements{
      Replacement{"docker swarm ", "edgeswarm "},
      Replacement{"docker login", "edgeswarm login"},
      Replacement{"a swarm manager", "a manager"},
      Replacement{"to swarm ", "to a cluster "},
      Replacement{"a swarm", "a cluster"},
      Replacement{"he swarm", "he cluster"},
      Replacement{"this swarm", "this cluster"},
      Replacement{"your swarm", "your cluster"},
      Replacement{"`docker ps` lists those of this node", "`edgeswarm ps` lists them"}};
  for (const auto& [from, to] : kReplacements) {
    for (size_t at = message.find(from); at != std::string::npos;
         at = message.find(from, at + to.size())) {
      message.replace(at, from.size(), to);
    }
  }
  message.erase(message.find_last_not_of(' ') + 1);
  return message;
}

Error error_with_flag_names(const http::Response& response,
                            const EngineClient::FlagLookup& flag_of) {
  const Json document = json::parse(response.body).value_or({});
  const bool has_message = json::member(document, "message").is_string();
  const std::string message =
      has_message ? text_at(document, "/message")
                  : "the daemon returned HTTP status " + std::to_string(response.status);
  Reason reason = Reason::kNone;
  if (has_message) from_string(text_at(document, "/reason"), reason);
  return {reason == Reason::kOutOfSequence ? Errc::kOutOfSequence : errc_of_status(response.status),
          translate_docker_terms(replace_field_path(one_line(message), flag_of)), reason};
}

struct InvalidText {
  std::string pointer;
  std::string text;
};

// Finds a text that is not UTF-8, which JSON cannot represent. For an element of a list, returns
// the pointer of the list.
std::optional<InvalidText> find_invalid_utf8(
    const Json& value, const Json::json_pointer& field_path = Json::json_pointer()) {
  if (value.is_string() && !is_utf8(value.get_ref<const std::string&>()))
    return InvalidText{field_path.to_string(), value.get<std::string>()};
  if (!value.is_structured()) return std::nullopt;
  for (const auto& [key, element] : value.items()) {
    const Json::json_pointer here = value.is_array() ? field_path : field_path / key;
    if (value.is_object() && !is_utf8(key)) return InvalidText{here.to_string(), key};
    if (auto bad = find_invalid_utf8(element, here)) return bad;
  }
  return std::nullopt;
}

std::string& chosen_author() {
  static std::string name;
  return name;
}

}  // namespace

std::string author() {
  if (!chosen_author().empty()) return chosen_author();
  for (const char* variable : {"SUDO_USER", "USER", "LOGNAME"}) {
    if (const char* name = std::getenv(variable); name != nullptr && *name != 0) return name;
  }
  return getuid() == 0 ? "root" : std::to_string(getuid());
}

void set_author(std::string name) { chosen_author() = std::move(name); }

std::string query(const std::vector<std::pair<std::string, std::string>>& parameters) {
  std::string text;
  for (const auto& [name, value] : parameters) {
    if (value.empty()) continue;
    text += (text.empty() ? "?" : "&") + name + "=" + http::percent_encode(value);
  }
  return text;
}

std::string filters_document(const std::vector<std::string>& filters) {
  if (filters.empty()) return {};
  Json document = Json::object();
  for (const std::string& filter : filters) {
    const KeyValue pair = split_key_value(filter);
    document[pair.key][pair.value] = true;
  }
  return json::print(document);
}

std::string path_escape(std::string_view text) { return http::percent_encode(text); }

EngineClient::EngineClient(const std::string& endpoint)
    : client_([endpoint] { return connect_endpoint(endpoint); }) {}

Result<http::Response> EngineClient::request(http::ClientRequest request) {
  request.target = std::string(kVersionPrefix) + request.target;
  if (!registry_auth_.empty()) request.headers.push_back({"X-Registry-Auth", registry_auth_});
  if (request.method != "GET")
    request.headers.push_back({http::kAuthorHeader, http::percent_encode(author())});
  if (stale_.is_accepted && request.method == "GET")
    request.headers.push_back({"Cache-Control", stale_.age_s ? "only-if-cached" : "max-stale"});
  auto response = client_.request(request);
  if (!response.ok()) return response;
  if (const auto age = http::find_header(response->headers, "Age")) {
    stale_.age_s = parse_integer(*age).value_or(0);
    if (stale_.on_stale) stale_.on_stale(*stale_.age_s);
  }
  if (response->status / 100 != 2 && response->status != 304)
    return error_with_flag_names(*response, flag_of_);
  return response;
}

http::ClientRequest EngineClient::prepare(const char* method, const std::string& target) const {
  http::ClientRequest outgoing;
  outgoing.method = method;
  outgoing.target = target;
  outgoing.timeout_ms = kResponseTimeoutMs;
  outgoing.is_cancelled = is_cancelled_;
  return outgoing;
}

Result<Json> EngineClient::send_json(const char* method, const std::string& target,
                                     std::string body) {
  http::ClientRequest outgoing = prepare(method, target);
  if (!body.empty()) outgoing.headers = {{"Content-Type", "application/json"}};
  outgoing.body = std::move(body);
  ES_TRY(const http::Response response, request(std::move(outgoing)));
  return response.body.empty() ? Result<Json>(Json()) : json::parse_response(response.body);
}

Result<Json> EngineClient::get(const std::string& target) { return send_json("GET", target, {}); }
Result<Json> EngineClient::post(const std::string& target) { return send_json("POST", target, {}); }
Result<Json> EngineClient::post(const std::string& target, const Json& body) {
  if (const auto bad = find_invalid_utf8(body)) {
    const std::string flag = flag_of_(bad->pointer);
    return invalid((flag.empty() ? "" : flag + ": ") + "\"" + shortened(bad->text) +
                   "\": must be UTF-8 text");
  }
  return send_json("POST", target, json::print(body));
}
Result<Json> EngineClient::remove(const std::string& target) {
  return send_json("DELETE", target, {});
}

Status EngineClient::for_each(const std::string& target,
                              const std::function<Status(Json& object)>& handler) {
  json::ListReader reader(handler);
  Status read;
  http::ClientRequest outgoing = prepare("GET", target);
  outgoing.on_body = [&](std::string_view chunk) {
    read = reader.feed(chunk);
    return read.ok();
  };
  ES_CHECK(request(std::move(outgoing)));
  ES_CHECK(std::move(read));
  return reader.end();
}

Status EngineClient::follow(const char* method, const std::string& target,
                            const std::function<Status(const Json& object)>& handler,
                            int timeout_ms) {
  const auto handle_line = [&](const std::string& line) -> Status {
    ES_TRY(const Json object, json::parse(line));
    const std::string error = text_at(object, "/error");
    return error.empty() ? handler(object) : Error{Errc::kIo, translate_docker_terms(error)};
  };
  Status status;
  std::string line;
  http::ClientRequest outgoing = prepare(method, target);
  outgoing.timeout_ms = timeout_ms;
  outgoing.on_body = [&](std::string_view chunk) {
    for (const char c : chunk) {
      line += c;
      if (status.ok() && (c == '\n' || line.size() > json::kMaxTextBytes))
        status = handle_line(std::exchange(line, {}));
    }
    return status.ok();
  };
  ES_CHECK(request(std::move(outgoing)));
  return status;
}

Error error_of(const http::Response& response) {
  return error_with_flag_names(response, [](const std::string&) { return std::string(); });
}

}  // namespace es::client
