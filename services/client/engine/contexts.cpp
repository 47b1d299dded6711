#include "services/client/engine/contexts.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/ascii.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/console/document.h"
#include "services/client/engine/endpoint.h"

namespace es::client {

namespace {

constexpr size_t kMaxContextNameBytes = 64;
constexpr const char* kContextsFile = "/contexts.json";

Result<Contexts> parse_contexts(const std::string& text) {
  ES_TRY(const Json document, json::parse(text));
  Contexts contexts;
  ES_TRY(contexts.current, json::text_member(document, "Current"));
  ES_TRY(const auto all, json::objects_member(document, "Contexts"));
  for (const Json* one : all) {
    const std::string name = text_at(*one, "/Name");
    ES_CHECK(check_context_name(name));
    ES_TRY(std::vector<std::string> urls, json::texts_member(*one, "Endpoints"));
    if (urls.empty()) return invalid(name + " has no endpoint");
    ClusterPin& pin = contexts.pins[name];
    ES_TRY(pin.cluster, json::text_member(*one, "Cluster"));
    ES_TRY(pin.managers, json::texts_member(*one, "Managers"));
    ES_TRY(pin.proof, json::text_member(*one, "Proof"));
    ES_TRY(pin.proven, json::texts_member(*one, "Proven"));
    ES_TRY(pin.unasked, json::texts_member(*one, "Unasked"));
    pin.has_new_boards = flag_at(*one, "/NewBoards");
    for (std::string& url : urls) {
      const std::string node = text_of(json::member(json::member(*one, "Nodes"), url.c_str()));
      ES_TRY(url, parse_endpoint(url));
      if (!node.empty()) pin.nodes[url] = node;
    }
    contexts.endpoints[name] = std::move(urls);
  }
  ES_CHECK(contexts.endpoints_of(contexts.current));
  return contexts;
}

}  // namespace

std::string user_config_directory() {
  const char* const config = std::getenv("XDG_CONFIG_HOME");
  if (config != nullptr && config[0] == '/') return std::string(config) + "/edgeswarm";
  const char* const home = std::getenv("HOME");
  return home != nullptr && home[0] == '/' ? std::string(home) + "/.config/edgeswarm" : "";
}

Result<Contexts> Contexts::load() {
  const std::string directory = user_config_directory();
  const std::string path = directory + kContextsFile;
  if (directory.empty() || !os::exists(path)) return Contexts();
  ES_TRY(const std::string text, os::read_text_file(path, json::kMaxTextBytes));
  auto contexts = parse_contexts(text);
  if (contexts.ok()) return contexts;
  return invalid(path + " is damaged; repair or remove it");
}

Status Contexts::save() const {
  const std::string directory = user_config_directory();
  if (directory.empty()) return invalid("cannot store contexts, because $HOME is not set");
  Json document;
  document["Current"] = current;
  for (const auto& [name, all] : endpoints) {
    Json one;
    one["Name"] = name;
    for (const std::string& endpoint : all) one["Endpoints"].push_back(endpoint_url(endpoint));
    if (const auto pin = pins.find(name); pin != pins.end()) {
      if (!pin->second.cluster.empty()) one["Cluster"] = pin->second.cluster;
      if (!pin->second.proof.empty()) one["Proof"] = pin->second.proof;
      if (!pin->second.proven.empty()) one["Proven"] = pin->second.proven;
      if (!pin->second.unasked.empty()) one["Unasked"] = pin->second.unasked;
      if (pin->second.has_new_boards) one["NewBoards"] = true;
      for (const std::string& id : pin->second.managers) one["Managers"].push_back(id);
      for (const auto& [endpoint, id] : pin->second.nodes)
        one["Nodes"][endpoint_url(endpoint)] = id;
    }
    document["Contexts"].push_back(std::move(one));
  }
  ES_CHECK(os::make_directories(directory, 0700));
  return os::write_file_atomically(directory + kContextsFile, json::print(document) + "\n", 0600);
}

std::string Contexts::selected() const {
  const char* const variable = std::getenv("EDGESWARM_CONTEXT");
  return variable != nullptr && *variable != '\0' ? variable : current;
}

Result<std::vector<std::string>> Contexts::endpoints_of(const std::string& name) const {
  if (name == kDefaultContext) return std::vector{std::string(kDefaultSocket)};
  const auto found = endpoints.find(name);
  if (found != endpoints.end()) return found->second;
  return not_found("no such context: " + name + "; `edgeswarm context ls` lists them");
}

Status check_context_name(const std::string& name) {
  if (name == kDefaultContext)
    return invalid("the context default is the daemon of this machine, and cannot be changed");
  const auto is_allowed = [](char c) {
    return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
  };
  if (name.empty() || name.size() > kMaxContextNameBytes || !is_alphanumeric(name.front()) ||
      !std::ranges::all_of(name, is_allowed))
    return invalid("the name of a context must have up to 64 letters, digits and . _ -");
  return {};
}

}  // namespace es::client
