#include "services/cli/client/engine.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>

#include "core/base/utf8.h"
#include "services/cli/client/document.h"
#include "services/cli/format/human.h"
#include "services/cli/args/values.h"
#include "services/json/answer.h"

namespace es::cli {

namespace {

constexpr std::string_view kVersionPrefix = "/v1.47";
// Joining may look for the cluster on the LAN and waits for certificates; nothing takes longer.
constexpr int kAnswerTimeoutMs = 120'000;

Errc code_of(int status) {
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

struct Wording {
  std::string_view dockers;
  std::string_view ours;
};

// "TaskTemplate.ContainerSpec.Mounts[0]: why" -> "--mount: why". Users of the command line do not
// see the JSON document to which the API's errors refer.
std::string without_place(const std::string& message, const Engine::FlagOf& flag_of) {
  const size_t end = message.find(": ");
  const std::string place = message.substr(0, end);
  const bool is_sentence = place.find_first_of(" /~\"'") != std::string::npos;
  if (end == std::string::npos || is_sentence) return message;
  // A flag sets whole elements of a list
  std::string pointer = "/" + place.substr(0, place.find('['));
  std::ranges::replace(pointer, '.', '/');
  if (const std::string flag = flag_of(pointer); !flag.empty()) return flag + message.substr(end);
  const bool is_place = place.starts_with("TaskTemplate.") || place == "ContainerSpec" ||
                        place == "TaskSpec" || place == "meta";
  return is_place ? message.substr(end + 2) : message;
}

// Replaces terms in the API's messages, which are Docker's: for example, "swarm" with "cluster".
std::string in_our_words(std::string message) {
  constexpr std::array kWordings{
      Wording{"docker swarm ", "edgeswarm "},  Wording{"docker login", "edgeswarm login"},
      Wording{"a swarm manager", "a manager"}, Wording{"to swarm ", "to a cluster "},
      Wording{"a swarm", "a cluster"},         Wording{"he swarm", "he cluster"},
      Wording{"this swarm", "this cluster"},   Wording{"your swarm", "your cluster"}};
  for (const auto& [dockers, ours] : kWordings) {
    for (size_t at = message.find(dockers); at != std::string::npos;
         at = message.find(dockers, at + ours.size())) {
      message.replace(at, dockers.size(), ours);
    }
  }
  message.erase(message.find_last_not_of(' ') + 1);
  return message;
}

Error error_of(const http::Response& response, const Engine::FlagOf& flag_of) {
  const auto document = json::parse(response.body);
  const bool has_message = document.ok() && document->is_object() &&
                           document->contains("message") && (*document)["message"].is_string();
  const std::string message =
      has_message ? (*document)["message"].get<std::string>()
                  : "the daemon returned HTTP status " + std::to_string(response.status);
  if (message.find("update out of sequence") != std::string::npos)
    return {Errc::kOutOfSequence, message};
  return {code_of(response.status), in_our_words(without_place(one_line(message), flag_of))};
}

struct BadText {
  std::string pointer;
  std::string text;
};

// Finds a text that is not UTF-8, which JSON cannot represent. For an element of a list, returns
// the pointer of the list.
std::optional<BadText> find_bad_text(const Json& value,
                                     const Json::json_pointer& place = Json::json_pointer()) {
  if (value.is_string() && !is_utf8(value.get_ref<const std::string&>()))
    return BadText{place.to_string(), value.get<std::string>()};
  if (!value.is_structured()) return std::nullopt;
  for (const auto& [key, element] : value.items()) {
    const Json::json_pointer here = value.is_array() ? place : place / key;
    if (value.is_object() && !is_utf8(key)) return BadText{here.to_string(), key};
    if (auto bad = find_bad_text(element, here)) return bad;
  }
  return std::nullopt;
}

}  // namespace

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

std::string path_part(std::string_view text) { return http::percent_encode(text); }

Result<http::Response> Engine::request(http::ClientRequest request) {
  request.target = std::string(kVersionPrefix) + request.target;
  if (!login_.empty()) request.headers.push_back({"X-Registry-Auth", login_});
  auto response = client_.request(request);
  if (!response.ok()) return explain(response.error());
  if (response->status / 100 != 2 && response->status != 304) return error_of(*response, flag_of_);
  return response;
}

// Finds out why the daemon does not answer, and adds advice.
Error Engine::explain(const Error& error) const {
  if (error.code != Errc::kUnavailable) return error;
  const std::string where = "cannot connect to the daemon at unix://" + path_;
  struct stat facts{};
  if (::stat(path_.c_str(), &facts) != 0) {
    if (errno == EACCES)
      return unavailable("permission denied for unix://" + path_ + ": run this command with sudo");
    return unavailable(where +
                       ": no such socket; start `edgeswarm daemon`, or select another socket "
                       "with -H or --run-dir");
  }
  if (::access(path_.c_str(), W_OK) != 0) {
    return unavailable("permission denied for unix://" + path_ +
                       ": run this command with sudo, or join the group that owns the socket");
  }
  if (!S_ISSOCK(facts.st_mode)) return unavailable(where + ": not a socket");
  if (error.message.starts_with("cannot reach")) {
    return unavailable(where + ": the daemon is not running; start `edgeswarm daemon`");
  }
  return error;
}

http::ClientRequest Engine::prepare(const char* method, const std::string& target) const {
  http::ClientRequest asked;
  asked.method = method;
  asked.target = target;
  asked.timeout_ms = kAnswerTimeoutMs;
  asked.is_cancelled = is_cancelled_;
  return asked;
}

Result<Json> Engine::exchange(const char* method, const std::string& target, std::string body) {
  http::ClientRequest asked = prepare(method, target);
  if (!body.empty()) asked.headers = {{"Content-Type", "application/json"}};
  asked.body = std::move(body);
  ES_TRY(const http::Response response, request(std::move(asked)));
  return response.body.empty() ? Result<Json>(Json()) : json::parse_answer(response.body);
}

Result<Json> Engine::get(const std::string& target) { return exchange("GET", target, {}); }
Result<Json> Engine::post(const std::string& target) { return exchange("POST", target, {}); }
Result<Json> Engine::post(const std::string& target, const Json& body) {
  if (const auto bad = find_bad_text(body)) {
    const std::string flag = flag_of_(bad->pointer);
    return invalid((flag.empty() ? "" : flag + ": ") + "\"" + shortened(bad->text) +
                   "\": must be UTF-8 text");
  }
  return exchange("POST", target, json::print(body));
}
Result<Json> Engine::remove(const std::string& target) { return exchange("DELETE", target, {}); }

Status Engine::for_each(const std::string& target,
                        const std::function<Status(Json& object)>& take) {
  json::ListReader reader(take);
  Status read;
  http::ClientRequest asked = prepare("GET", target);
  asked.on_body = [&](std::string_view piece) {
    read = reader.feed(piece);
    return read.ok();
  };
  ES_CHECK(request(std::move(asked)));
  ES_CHECK(std::move(read));
  return reader.end();
}

Status Engine::follow(const char* method, const std::string& target,
                      const std::function<Status(const Json& object)>& take) {
  const auto take_line = [&](const std::string& line) -> Status {
    ES_TRY(const Json object, json::parse(line));
    const std::string error = text_at(object, "/error");
    return error.empty() ? take(object) : Error{Errc::kIo, in_our_words(error)};
  };
  Status taken;
  std::string line;
  http::ClientRequest asked = prepare(method, target);
  asked.timeout_ms = -1;
  asked.on_body = [&](std::string_view piece) {
    for (const char c : piece) {
      line += c;
      if (taken.ok() && (c == '\n' || line.size() > json::kMaxTextBytes))
        taken = take_line(std::exchange(line, {}));
    }
    return taken.ok();
  };
  ES_CHECK(request(std::move(asked)));
  return taken;
}

Error error_of(const http::Response& response) {
  return error_of(response, [](const std::string&) { return std::string(); });
}

}  // namespace es::cli
