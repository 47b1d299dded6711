#include "services/client/engine/registry_auth.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/console/document.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

std::string docker_config_dir() {
  if (const char* directory = std::getenv("DOCKER_CONFIG")) return directory;
  const char* const home = std::getenv("HOME");
  return std::string(home != nullptr ? home : "/root") + "/.docker";
}

Result<Json> read_docker_config() {
  const std::string path = docker_config_dir() + "/config.json";
  if (!os::exists(path)) return Json::object();
  ES_TRY(const std::string text, os::read_file(path, json::kMaxTextBytes));
  Json config = json::parse(text).value_or({});
  const Json& logins = value_at(config, "/auths");
  if (config.is_object() && (logins.is_null() || logins.is_object())) return config;
  return invalid(path + " is damaged; repair or remove it");
}

}  // namespace

Result<std::string> store_credentials(const std::string& registry, const std::string& user,
                                      const std::string& password) {
  ES_TRY(Json config, read_docker_config());
  Json logins = Json::object();
  for (const auto& [address, login] : value_at(config, "/auths").items()) {
    if (images::registry_of_address(address) != registry) logins[address] = login;
  }
  if (!user.empty())
    logins[registry == "docker.io" ? "https://index.docker.io/v1/" : registry]["auth"] =
        base64(user + ":" + password);
  config["auths"] = std::move(logins);
  const std::string path = docker_config_dir() + "/config.json";
  ES_CHECK(os::make_directories(docker_config_dir(), 0700));
  ES_CHECK(os::write_file_atomically(path, json::print(config) + "\n", 0600));
  return path;
}

std::string registry_auth_for(const std::string& image) {
  const std::string registry = images::RemoteName::parse(image).value_or({}).registry;
  const Json config = read_docker_config().value_or({});
  for (const auto& [address, stored] : value_at(config, "/auths").items()) {
    const std::string pair = from_base64(text_at(stored, "/auth")).value_or("");
    if (images::registry_of_address(address) != registry || pair.empty()) continue;
    Json login;
    login["username"] = std::string(cut_at(pair, ':').first);
    login["password"] = std::string(cut_at(pair, ':').second);
    login["identitytoken"] = text_at(stored, "/identitytoken");
    std::string encoded = base64(json::print(login));
    std::ranges::replace(encoded, '+', '-');
    std::ranges::replace(encoded, '/', '_');
    return encoded;
  }
  return {};
}

std::string login_to_send(const Console& console, const std::string& image) {
  const std::string login = registry_auth_for(image);
  const Json config = login.empty() ? read_docker_config().value_or({}) : Json();
  if (config.contains("credsStore") || config.contains("credHelpers"))
    console.err(
        one_line("no login is sent for " + image +
                 ": edgeswarm does not use Docker's credential helpers; run `edgeswarm login`") +
        "\n");
  return login;
}

bool ImageOptions::apply(const Console& console, EngineClient& engine, Json& spec) const {
  const std::string image = text_at(spec, "/TaskTemplate/ContainerSpec/Image");
  engine.set_registry_auth(with_registry_auth ? login_to_send(console, image) : "");
  if (no_resolve) return false;
  const auto found = engine.get("/distribution/" + http::percent_encode(image, true) + "/json");
  Json& task = spec["TaskTemplate"];
  if (!value_at(task, "/Placement/Platforms").is_null()) task["Placement"].erase("Platforms");
  if (!found.ok()) {
    // If the daemon is unreachable, the next request reports that.
    if (found.error().code != Errc::kUnsupported && engine.get("/version").ok())
      console.err(one_line("cannot look up " + image +
                           ", so each node will search for it: " + found.error().message) +
                  "\n");
    return false;
  }
  if (image.find('@') == image.npos)
    task["ContainerSpec"]["Image"] = image + "@" + text_at(*found, "/Descriptor/digest");
  // The member names differ only in case, which the daemon ignores.
  if (!value_at(*found, "/Platforms").empty())
    task["Placement"]["Platforms"] = value_at(*found, "/Platforms");
  return true;
}

}  // namespace es::client
