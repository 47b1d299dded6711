#include "services/shared/registry/challenge.h"

#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/shared/http/message.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::registry {

namespace {

// The response is kept in memory. It holds little more than a token, which must fit into a header.
constexpr size_t kMaxTokenResponseBytes = 256 << 10;

// Reads up to the next comma outside quotes.
std::string take_value(std::string_view& text) {
  std::string value;
  bool is_quoted = false;
  size_t i = 0;
  for (; i < text.size() && (is_quoted || text[i] != ','); ++i) {
    if (text[i] == '"')
      is_quoted = !is_quoted;
    else if (text[i] != '\\' || ++i < text.size())
      value += text[i];
  }
  text.remove_prefix(std::min(i + 1, text.size()));
  return std::string(trimmed(value));
}

// A token without `expires_in` lasts a minute, by the specification. The margin is for the way to the server.
Duration lifetime_of_token(const json::Json& response) {
  const json::Json& stated = json::member(response, "expires_in");
  const uint64_t lifetime_s = stated.is_number_unsigned() ? stated.get<uint64_t>() : 60;
  return milliseconds(900) * static_cast<int64_t>(std::min<uint64_t>(lifetime_s, 86'400));
}

Result<Authorization> fetch_token(WebClient& client, WebRequest request) {
  const Instant asked_at = os::steady_now();
  ES_TRY(const auto download, client.send(std::move(request)));
  if (!download->is_ok()) return error_from_response(download->status(), *download->next());
  ES_TRY(const std::string text, layers::read_all(*download, kMaxTokenResponseBytes));
  const json::Json response = json::parse_image_document(text).value_or({});
  for (const char* name : {"token", "access_token"}) {
    const std::string token = json::text_member(response, name).value_or("");
    if (!token.empty())
      return Authorization{"Bearer " + token, asked_at + lifetime_of_token(response)};
  }
  return invalid("the registry's token server sent no token");
}

}  // namespace

Challenge Challenge::parse(std::string_view header) {
  auto [scheme, rest] = cut_at(trimmed(header), ' ');
  Challenge challenge{lowered(scheme), {}};
  while (!rest.empty()) {
    const auto [name, value] = cut_at(rest, '=');
    rest = value;
    challenge.parameters.emplace(lowered(trimmed(name)), take_value(rest));
  }
  return challenge;
}

Result<Authorization> authorization_for(WebClient& client, const Url& registry, Challenge challenge,
                                        const RegistryLogin& login, const std::string& scope) {
  const std::string basic =
      login.user.empty() ? "" : "Basic " + base64(login.user + ":" + login.password);
  if (challenge.scheme != "bearer") return Authorization{basic};
  if (!login.registry_token.empty()) return Authorization{"Bearer " + login.registry_token};
  ES_TRY(Url realm, registry.resolve(challenge.parameters["realm"]));
  if (registry.is_secure && !realm.is_secure)
    return invalid("the registry's token server, " + realm.origin() + ", is not encrypted");
  std::string query = "service=" + http::percent_encode(challenge.parameters["service"]);
  if (!scope.empty()) query += "&scope=" + http::percent_encode(scope);
  if (!login.identity_token.empty()) {
    query += "&grant_type=refresh_token&client_id=edgeswarm&refresh_token=";
    return fetch_token(client,
                       {.url = realm, .form = query + http::percent_encode(login.identity_token)});
  }
  realm.target += (realm.target.find('?') == query.npos ? "?" : "&") + query;
  return fetch_token(client, {.url = realm, .authorization = basic});
}

Error error_from_response(int status, std::string_view response_body) {
  const json::Json body = json::parse_image_document(response_body).value_or({});
  const auto errors = json::objects_member(body, "errors").value_or({});
  std::string text = errors.empty() ? "" : json::text_member(*errors[0], "message").value_or("");
  std::erase_if(text, [](unsigned char c) { return c < ' '; });
  text = text.empty() ? "the server responded with status " + std::to_string(status)
                      : shortened(text, 256);
  if (status == 401 || status == 403) return {Errc::kUnauthorized, text};
  if (status == 404) return not_found(text);
  return status == 408 || status == 429 || status >= 500 ? unavailable(text) : invalid(text);
}

}  // namespace es::registry
