#include "services/client/compose/build_arguments.h"

#include <algorithm>
#include <span>

#include "core/base/text.h"

namespace es::client::compose {

namespace {

// The keys whose value, or each of whose entries, is the value of a flag.
constexpr std::pair<std::string_view, const char*> kBuildFlags[] = {
    {"additional_contexts", "--build-context"},
    {"args", "--build-arg"},
    {"cache_from", "--cache-from"},
    {"cache_to", "--cache-to"},
    {"extra_hosts", "--add-host"},
    {"labels", "--label"},
    {"network", "--network"},
    {"secrets", "--secret"},
    {"shm_size", "--shm-size"},
    {"ssh", "--ssh"},
    {"tags", "--tag"},
    {"target", "--target"}};

std::string context_path(const Project& project, const std::string& text) {
  return is_remote_context(text) ? text : project.absolute(text.empty() ? "." : text);
}

Result<std::string> secret_argument(const Project& project, const Value& entry,
                                    Variables& environment) {
  const std::string& name = entry["source"] ? entry["source"].text : entry.text;
  ES_TRY(const Value* const secret, project.find("secrets", name, entry));
  const std::string id = "id=" + (entry["target"] ? entry["target"].text : name);
  if ((*secret)["file"]) return id + ",src=" + project.absolute((*secret)["file"].text);
  const std::string& variable = (*secret)["environment"].text;
  if (variable.empty())
    return entry.make_error("the secret of a build needs the key file or environment");
  if (!project.variables.contains(variable))
    return entry.make_error("the variable " + variable + " is not set");
  environment[variable] = project.variables.at(variable);
  return id + ",env=" + variable;
}

// `entry` is the value of `key`, or one of its children.
Result<std::string> flag_value(const Project& project, const Value& key, const Value& entry) {
  const std::string text = key.kind != Value::Kind::kMapping ? entry.text
                           : entry                           ? entry.key + "=" + entry.text
                                                             : entry.key;
  if (key.key == "extra_hosts") return host_entry(text);
  const auto [name, value] = cut_at(text, '=');
  if (key.key == "additional_contexts" && value.starts_with("service:"))
    return entry.make_error("--build cannot use another service as a context; name its image");
  if (key.key == "additional_contexts")
    return std::string(name) + "=" + context_path(project, std::string(value));
  // The engine finds a variable of the environment itself, but not one of `.env`.
  const auto variable = project.variables.find(text);
  if (key.key == "args" && variable != project.variables.end() && !std::getenv(text.c_str()))
    return text + "=" + variable->second;
  return text;
}

}  // namespace

Result<BuildArguments> build_arguments(const Project& project, const Value& build) {
  BuildArguments out;
  const std::string context =
      context_path(project, build["context"] ? build["context"].text : build.text);
  for (const Value& key : build.children) {
    const auto* const flag =
        std::ranges::find(kBuildFlags, key.key, [](const auto& one) { return one.first; });
    if (!key || key.key == "context" || key.key == "platforms" || key.key.starts_with("x-"))
      continue;
    if (flag != std::end(kBuildFlags)) {
      for (const Value& entry :
           key.kind == Value::Kind::kScalar ? std::span(&key, 1) : std::span(key.children)) {
        ES_TRY(std::string value, key.key == "secrets"
                                      ? secret_argument(project, entry, out.environment)
                                      : flag_value(project, key, entry));
        out.words.insert(out.words.end(), {flag->second, std::move(value)});
      }
    } else if (key.key == "dockerfile") {
      const bool is_complete = key.text.starts_with('/') || is_remote_context(context);
      out.words.insert(out.words.end(),
                       {"--file", is_complete ? key.text : context + "/" + key.text});
    } else if (key.key == "dockerfile_inline") {
      out.words.insert(out.words.end(), {"--file", "-"});
      out.input = key.text;
    } else if (key.key == "no_cache" || key.key == "pull") {
      ES_TRY(const bool is_set, bool_of(key));
      if (is_set) out.words.emplace_back(key.key == "pull" ? "--pull" : "--no-cache");
    } else {
      return key.make_error(
          "--build does not support this key; remove it, or build the image yourself and load it");
    }
  }
  out.words.push_back(context);
  return out;
}

std::string host_entry(std::string text) {
  std::ranges::replace(text, '=', ':');
  std::erase_if(text, [](char c) { return c == '[' || c == ']'; });
  return text;
}

std::vector<std::string> platforms_of_service(const Value& service) {
  std::vector<std::string> platforms;
  for (const Value& one : service["build.platforms"].children) platforms.push_back(one.text);
  if (platforms.empty() && service["platform"]) platforms.push_back(service["platform"].text);
  return platforms;
}

}  // namespace es::client::compose
