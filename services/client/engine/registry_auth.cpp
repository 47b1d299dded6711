#include "services/client/engine/registry_auth.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/console/document.h"
#include "services/client/engine/credential_helper.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

std::string docker_config_dir() {
  if (const char* directory = std::getenv("DOCKER_CONFIG")) return directory;
  const char* const home = std::getenv("HOME");
  return std::string(home != nullptr ? home : "/root") + "/.docker";
}

std::string docker_config_path() { return docker_config_dir() + "/config.json"; }

Result<Json> read_docker_config() {
  const std::string path = docker_config_path();
  if (!os::exists(path)) return Json::object();
  ES_TRY(const std::string text, os::read_text_file(path, json::kMaxTextBytes));
  if (trimmed(text).empty()) return Json::object();
  Json config = json::parse(text).value_or({});
  const Json& logins = value_at(config, "/auths");
  if (config.is_object() && (logins.is_null() || logins.is_object())) return config;
  return invalid(path + " is damaged; repair or remove it");
}

std::string docker_key_of(const std::string& registry) {
  return registry == "docker.io" ? "https://index.docker.io/v1/" : registry;
}

// As in Docker, an empty name in credHelpers exempts a registry from credsStore.
std::optional<CredentialHelper> helper_for(const Json& config, const std::string& registry) {
  std::string name = text_at(config, "/credsStore");
  for (const auto& [address, own] : value_at(config, "/credHelpers").items()) {
    if (images::registry_of_address(address) == registry) name = text_of(own);
  }
  if (name.empty()) return std::nullopt;
  return CredentialHelper{"docker-credential-" + name, docker_key_of(registry)};
}

Error with_helper_remedy(const Error& error) {
  return precondition(
      error.message + "; " +
      (error.code == Errc::kNotFound ? "install it" : "unlock or repair its store") +
      ", or remove it from " + docker_config_path());
}

// Replaces the registry's entry in the file. A null `entry` removes it.
Status write_auths_entry(Json config, const std::string& registry, const Json& entry) {
  Json logins = Json::object();
  for (const auto& [address, login] : value_at(config, "/auths").items()) {
    if (images::registry_of_address(address) != registry) logins[address] = login;
  }
  if (!entry.is_null()) logins[docker_key_of(registry)] = entry;
  config["auths"] = std::move(logins);
  ES_CHECK(os::make_directories(docker_config_dir(), 0700));
  return os::write_file_atomically(docker_config_path(), json::print(config) + "\n", 0600);
}

RegistryLogin login_in_file(const Json& config, const std::string& registry) {
  for (const auto& [address, stored] : value_at(config, "/auths").items()) {
    if (images::registry_of_address(address) != registry) continue;
    const std::string pair = from_base64(text_at(stored, "/auth")).value_or("");
    RegistryLogin login;
    login.user = cut_at(pair, ':').first;
    login.password = cut_at(pair, ':').second;
    login.identity_token = text_at(stored, "/identitytoken");
    if (!login.empty()) return login;
  }
  return {};
}

// The file may still have a login from the time before the helper.
Result<RegistryLogin> stored_login(const std::string& registry) {
  ES_TRY(const Json config, read_docker_config());
  const RegistryLogin in_file = login_in_file(config, registry);
  const std::optional<CredentialHelper> helper = helper_for(config, registry);
  if (!helper) return in_file;
  const Result<RegistryLogin> kept = helper->get();
  if (kept.ok() && !kept->empty()) return *kept;
  if (!in_file.empty()) return in_file;
  if (!kept.ok()) return with_helper_remedy(kept.error());
  return not_found(helper->program + " has none; a private image needs `edgeswarm login " +
                   registry + "`");
}

}  // namespace

Status store_credentials(const Console& console, const std::string& registry,
                         const std::string& user, const std::string& password) {
  ES_TRY(const Json config, read_docker_config());
  if (const auto helper = helper_for(config, registry)) {
    if (const Status stored = helper->store(user, password); !stored.ok())
      return prefixed("cannot store the login: ", with_helper_remedy(stored.error()));
    return write_auths_entry(config, registry, Json::object());  // as Docker's client does
  }
  ES_CHECK(write_auths_entry(config, registry, {{"auth", base64(user + ":" + password)}}));
  console.err("The password is stored without encryption in " + docker_config_path() + ".\n");
  return {};
}

Status remove_credentials(const std::string& registry) {
  ES_TRY(const Json config, read_docker_config());
  ES_CHECK(write_auths_entry(config, registry, Json()));
  const std::optional<CredentialHelper> helper = helper_for(config, registry);
  if (const Status erased = helper ? helper->erase() : Status(); !erased.ok())
    return prefixed("cannot remove the login: ", with_helper_remedy(erased.error()));
  return {};
}

std::string registry_auth_for(const Console& console, const std::string& image) {
  const auto name = images::RemoteName::parse(image);
  if (!name.ok()) return {};
  const Result<RegistryLogin> login = stored_login(name->registry);
  if (!login.ok())
    console.warn(one_line("no login is sent for " + name->registry + ": " + login.error().message) +
                 "\n");
  if (!login.ok() || login->empty()) return {};
  std::string encoded = base64(json::print({{"username", login->user},
                                            {"password", login->password},
                                            {"identitytoken", login->identity_token}}));
  std::ranges::replace(encoded, '+', '-');
  std::ranges::replace(encoded, '/', '_');
  return encoded;
}

bool ImageOptions::apply(const Console& console, EngineClient& engine, Json& spec) const {
  const std::string image = text_at(spec, "/TaskTemplate/ContainerSpec/Image");
  engine.set_registry_auth(with_registry_auth ? registry_auth_for(console, image) : "");
  if (no_resolve) return false;
  const auto found = engine.get("/distribution/" + http::percent_encode(image, true) + "/json");
  Json& task = spec["TaskTemplate"];
  if (!value_at(task, "/Placement/Platforms").is_null()) task["Placement"].erase("Platforms");
  if (!found.ok()) {
    // If the daemon is unreachable, the next request reports that.
    if (found.error().code != Errc::kUnsupported && engine.get("/version").ok())
      console.warn(one_line("cannot look up " + image +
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
