#pragma once
// Engine: sends requests to the daemon, with JSON in and out. Its errors tell the user what to do.

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "services/http/client.h"
#include "services/json/json_fwd.h"

namespace es::cli {

using json::Json;

// Returns a query string: query({{"force", "1"}}) is "?force=1". Omits pairs with an empty value.
std::string query(const std::vector<std::pair<std::string, std::string>>& parameters);
// Converts values of --filter, "key=value", to Docker's format {"key":{"value":true}}. Pre: each
// contains '='.
std::string filters_document(const std::vector<std::string>& filters);

class Engine {
 public:
  explicit Engine(const std::string& socket_path) : path_(socket_path), client_(socket_path) {}

  // `target` is a path of Docker's API without its version, with a query. The document is null if
  // the answer has no body. Errors: those of request() below, and the daemon's own.
  Result<Json> get(const std::string& target);
  Result<Json> post(const std::string& target);
  Result<Json> post(const std::string& target, const Json& body);
  Result<Json> remove(const std::string& target);
  // Gets a list of any length, and passes the objects to `take` one by one. `take` should keep only
  // small parts: there may be thousands of tasks, each with a whole specification. Errors: those of
  // get() and `take`.
  Status for_each(const std::string& target, const std::function<Status(Json& object)>& take);

  // Tells which flag set a value in the documents that post() sends, by its JSON pointer; empty if
  // none did. Errors name this flag instead of the place in the document.
  using FlagOf = std::function<std::string(const std::string& pointer)>;
  void name_flags(FlagOf flag_of) { flag_of_ = std::move(flag_of); }

  // Sends this in the header X-Registry-Auth from now on; empty: nothing.
  void use_login(std::string encoded) { login_ = std::move(encoded); }

  // Cancels the requests above if this function returns true after a signal.
  void set_cancelled(std::function<bool()> is_cancelled) {
    is_cancelled_ = std::move(is_cancelled);
  }

  // For streamed bodies and answers. Errors: kUnavailable with advice; the daemon's error if the
  // status is not 2xx.
  Result<http::Response> request(http::ClientRequest request);
  // For an answer with one object in each line, which may take any time. An object with "error"
  // ends it.
  Status follow(const char* method, const std::string& target,
                const std::function<Status(const Json& object)>& take);

 private:
  http::ClientRequest prepare(const char* method, const std::string& target) const;
  Result<Json> exchange(const char* method, const std::string& target, std::string body);
  Error explain(const Error& error) const;

  std::string path_;
  std::string login_;
  http::Client client_;
  std::function<bool()> is_cancelled_;
  FlagOf flag_of_ = [](const std::string&) { return std::string(); };
};

// Encodes a name, an ID or the beginning of an ID for a path.
std::string path_part(std::string_view text);

// The error in an answer whose status is not 2xx.
Error error_of(const http::Response& response);

}  // namespace es::cli
