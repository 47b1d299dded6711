#pragma once
// EngineClient: a blocking client of the daemon's Docker Engine API, with JSON in and out. Its
// errors tell the user what to do.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "services/shared/http/client.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

using json::Json;

// Returns a query string: query({{"force", "1"}}) is "?force=1". Omits pairs with an empty value.
std::string query(const std::vector<std::pair<std::string, std::string>>& parameters);
// Converts values of --filter, "key=value", to Docker's format {"key":{"value":true}}. Pre: each
// contains '='.
std::string filters_document(const std::vector<std::string>& filters);

// Returns who gives the commands of this process, for the cluster's history: its user, unless
// set_author() was called.
std::string author();
// Call it only while no other thread makes a request.
void set_author(std::string name);

class EngineClient {
 public:
  // Connects to `endpoint` (endpoint.h) with the first request, and keeps the connection.
  explicit EngineClient(const std::string& endpoint);
  // For a daemon behind another; the errors of `connect` are passed on as they are.
  explicit EngineClient(http::Client::Connect connect) : client_(std::move(connect)) {}

  // Returns a new connection for the caller's own use. Errors: kUnavailable with advice.
  Result<os::FileHandle> connect() const { return client_.connect(); }

  // `target` is a path of Docker's API without its version, with a query. The document is null if
  // the response has no body. Errors: those of request(); kInvalid if `body` has text that is not
  // UTF-8.
  Result<Json> get(const std::string& target);
  Result<Json> post(const std::string& target);
  Result<Json> post(const std::string& target, const Json& body);
  Result<Json> remove(const std::string& target);
  // Gets a list of any length, and passes the objects to `handler` one by one. `handler` should
  // keep only small parts: there may be thousands of tasks, each with a whole specification.
  // Errors: those of get() and `handler`.
  Status for_each(const std::string& target, const std::function<Status(Json& object)>& handler);

  // Maps a JSON pointer into the body of post() to the flag that set the value; empty if none did.
  // Errors then name this flag instead of the field.
  using FlagLookup = std::function<std::string(const std::string& pointer)>;
  void set_flag_lookup(FlagLookup flag_of) { flag_of_ = std::move(flag_of); }

  // Sets the X-Registry-Auth header of all later requests; empty: no header.
  void set_registry_auth(std::string encoded) { registry_auth_ = std::move(encoded); }

  // When a signal interrupts get(), post(), remove(), for_each() or follow(), the request is
  // cancelled if `is_cancelled` returns true.
  void set_cancelled(std::function<bool()> is_cancelled) {
    is_cancelled_ = std::move(is_cancelled);
  }

  // Lets a manager without a leader answer later GET requests from its local copy, instead of
  // failing. Not for reads on which a change is based. `on_stale` is called for each such answer.
  void set_accepts_stale(bool accepts, std::function<void(int64_t age_s)> on_stale = {}) {
    stale_ = {accepts, std::move(on_stale)};
  }
  // The least age of the stale answers since set_accepts_stale(); empty if there was none. After
  // one, the manager does not wait for a leader again until the next set_accepts_stale().
  std::optional<int64_t> stale_age_s() const { return stale_.age_s; }

  // Sends any request, for streamed uploads and responses. Errors: kUnavailable with advice if the
  // daemon cannot be reached; the daemon's error if the status is neither 2xx nor 304.
  Result<http::Response> request(http::ClientRequest request);
  // Streams a response of newline-delimited JSON to `handler`, by default without a timeout. Errors: kIo for
  // an object with the member "error"; those of request() and `handler`.
  Status follow(const char* method, const std::string& target,
                const std::function<Status(const Json& object)>& handler, int timeout_ms = -1);

 private:
  http::ClientRequest prepare(const char* method, const std::string& target) const;
  Result<Json> send_json(const char* method, const std::string& target, std::string body);

  std::string registry_auth_;
  http::Client client_;
  std::function<bool()> is_cancelled_;
  struct StaleReads {
    bool is_accepted = false;
    std::function<void(int64_t)> on_stale = {};
    std::optional<int64_t> age_s = {};
  };
  StaleReads stale_;
  FlagLookup flag_of_ = [](const std::string&) { return std::string(); };
};

// Percent-encodes a name, an ID or an ID prefix as one path segment (RFC 3986 section 3.3).
std::string path_escape(std::string_view text);

// Converts a response whose status is not 2xx to an error.
Error error_of(const http::Response& response);

}  // namespace es::client
