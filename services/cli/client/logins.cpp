#include "services/cli/client/logins.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/directory.h"
#include "services/cli/client/document.h"
#include "services/cli/format/human.h"
#include "services/images/reference.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

std::string login_directory() {
  if (const char* directory = std::getenv("DOCKER_CONFIG")) return directory;
  const char* const home = std::getenv("HOME");
  return std::string(home != nullptr ? home : "/root") + "/.docker";
}

Result<Json> read_logins() {
  const std::string path = login_directory() + "/config.json";
  if (!os::exists(path)) return Json::object();
  ES_TRY(const std::string text, os::read_file(path, json::kMaxTextBytes));
  Json config = json::parse(text).value_or({});
  const Json& logins = value_at(config, "/auths");
  if (config.is_object() && (logins.is_null() || logins.is_object())) return config;
  return invalid(path + " is damaged; repair or remove it");
}

}  // namespace

Result<std::string> store_login(const std::string& registry, const std::string& user,
                                const std::string& password) {
  ES_TRY(Json config, read_logins());
  Json logins = Json::object();
  for (const auto& [address, login] : value_at(config, "/auths").items()) {
    if (images::registry_of_address(address) != registry) logins[address] = login;
  }
  if (!user.empty())
    logins[registry == "docker.io" ? "https://index.docker.io/v1/" : registry]["auth"] =
        base64(user + ":" + password);
  config["auths"] = std::move(logins);
  const std::string path = login_directory() + "/config.json";
  ES_CHECK(os::make_directories(login_directory(), 0700));
  ES_CHECK(os::write_file_atomically(path, json::print(config) + "\n", 0600));
  return path;
}

std::string login_for(const std::string& image) {
  const std::string registry = images::RemoteName::parse(image).value_or({}).registry;
  const Json config = read_logins().value_or({});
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

void ImageOptions::declare(Syntax& syntax) {
  syntax.flag(sends_login, "with-registry-auth",
              "Send your registry login to the nodes that run the tasks");
  syntax.flag(keeps_name, "no-resolve-image",
              "Do not ask the registry for the image's digest and platforms");
}

bool ImageOptions::apply(const Console& console, Engine& engine, Json& spec) const {
  const std::string image = text_at(spec, "/TaskTemplate/ContainerSpec/Image");
  const std::string login = sends_login ? login_for(image) : "";
  engine.use_login(login);
  const Json config = sends_login && login.empty() ? read_logins().value_or({}) : Json();
  if (config.contains("credsStore") || config.contains("credHelpers"))
    console.err(
        one_line("no login is sent for " + image +
                 ": edgeswarm does not use Docker's credential helpers; run `edgeswarm login`") +
        "\n");
  if (keeps_name) return false;
  const auto found = engine.get("/distribution/" + http::percent_encode(image, true) + "/json");
  Json& task = spec["TaskTemplate"];
  if (!value_at(task, "/Placement/Platforms").is_null()) task["Placement"].erase("Platforms");
  if (!found.ok()) {
    // Without a daemon, the next request says why.
    if (found.error().code != Errc::kUnsupported && engine.get("/version").ok())
      console.err(one_line("cannot look up " + image +
                           ", so each node will search for it: " + found.error().message) +
                  "\n");
    return false;
  }
  if (image.find('@') == image.npos)
    task["ContainerSpec"]["Image"] = image + "@" + text_at(*found, "/Descriptor/digest");
  // Only the case of the names differs, and the daemon ignores that.
  if (!value_at(*found, "/Platforms").empty())
    task["Placement"]["Platforms"] = value_at(*found, "/Platforms");
  return true;
}

}  // namespace es::cli
