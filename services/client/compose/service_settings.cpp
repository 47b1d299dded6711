// ServiceBuilder: keys that describe the service itself.

#include "core/base/text.h"
#include "services/client/compose/build_arguments.h"
#include "services/client/compose/extension.h"
#include "services/client/compose/keys.h"
#include "services/client/compose/service_builder.h"
#include "services/client/spec/values.h"

namespace es::client::compose {

namespace {

Status check_scalar(const Value& value) {
  return value.kind <= Value::Kind::kScalar ? Status() : value.make_error("must be a single value");
}

Result<std::vector<std::string>> words_of(const Value& value, const Project& project) {
  if (value.kind == Value::Kind::kMapping) return value.make_error("must be a string or a list");
  auto words = split_words_as(value.text, !project.follows_swarm());
  if (!words.ok()) return value.make_error(words.error().message);
  for (const Value& word : value.children) {
    ES_CHECK(check_scalar(word));
    words->push_back(word.text);
  }
  return words;
}

}  // namespace

Result<Json> object_of(const Value& map) {
  if (map && map.kind != Value::Kind::kMapping) return map.make_error("must be a mapping");
  Json object = Json::object();
  for (const Value& one : map.children) {
    ES_CHECK(check_scalar(one));
    object[one.key] = one.text;
  }
  return object;
}

Result<Json> labels_of(const Project& project, const Value& definition) {
  ES_TRY(Json labels, object_of(definition["labels"]));
  ES_TRY(const Labels mirror, mirror_labels_of(definition, definition["labels"]));
  for (const auto& [label, text] : mirror) labels[label] = text;
  labels[kStackLabel] = project.name;
  return labels;
}

Status ServiceBuilder::read_text(const Value& value, const char* flag) {
  ES_CHECK(check_scalar(value));
  return set(flag, value.text, value);
}

// An empty text comes from a variable that is not set.
Status ServiceBuilder::read_optional_text(const Value& value, const char* flag) {
  ES_CHECK(check_scalar(value));
  return value.text.empty() ? Status() : set(flag, value.text, value);
}

Status ServiceBuilder::read_bool(const Value& value, const char* flag) {
  ES_TRY(const bool is_on, bool_of(value));
  return is_on || value.key == "init" ? set(flag, is_on ? "true" : "false", value) : Status();
}

Status ServiceBuilder::read_pair(const Value& value, const char* flag) {
  ES_CHECK(check_scalar(value));
  if (value.key.empty() && value.text.empty()) return {};  // from a variable that is not set
  return set(flag, value.key + "=" + value.text, value);
}

// A variable without a value takes it from the client's environment.
Status ServiceBuilder::read_variable(const Value& value, const char* flag) {
  if (value || value.key.empty()) return read_pair(value, flag);
  const auto own = project_.variables.find(value.key);
  return set(flag, own == project_.variables.end() ? value.key : value.key + "=" + own->second,
             value);
}

Status ServiceBuilder::read_path(const Value& value, const char* flag) {
  ES_CHECK(check_scalar(value));
  return set(flag, project_.absolute(value.text), value);
}

Status ServiceBuilder::read_words(const Value& value, const char* member) {
  ES_TRY(container()[member], words_of(value, project_));
  return {};
}

Status ServiceBuilder::read_image(const Value& value, const char*) {
  const auto name = parse_image(value.text);
  if (!name.ok()) return value.make_error(name.error().message);
  container()["Image"] = *name;
  return {};
}

Status ServiceBuilder::read_stdin_open(const Value& value, const char*) {
  ES_TRY(container()["OpenStdin"], bool_of(value));
  return {};
}

Status ServiceBuilder::read_health_test(const Value& value, const char* flag) {
  if (value.kind == Value::Kind::kScalar) return read_text(value, flag);
  ES_TRY(container()["Healthcheck"]["Test"], words_of(value, project_));
  return {};
}

// Docker's client applies this key too, except for "no".
Status ServiceBuilder::read_restart(const Value& value, const char*) {
  const auto [when, attempts] = cut_at(value.text, ':');
  if (when.empty() || when == "always" || when == "unless-stopped") return {};
  if (service_["deploy.restart_policy"]) {
    project_.warnings.push_back(
        value.diagnostic("stacks ignore this value; use deploy.restart_policy"));
    return {};
  }
  if (when == "no" || when == "none" || when == "false")
    return set("restart-condition", "none", value);
  if (when != "on-failure")
    return value.make_error("must be no, always, unless-stopped or on-failure[:ATTEMPTS]");
  ES_CHECK(set("restart-condition", "on-failure", value));
  return attempts.empty() ? Status() : set("restart-max-attempts", std::string(attempts), value);
}

// Compose also takes the values of `restart` here.
Status ServiceBuilder::read_restart_condition(const Value& value, const char* flag) {
  if (value.text == "always" || value.text == "unless-stopped") return set(flag, "any", value);
  return set(flag, value.text == "no" ? "none" : value.text, value);
}

// "name:ip", "name=ip", or a member of a mapping, which may have a list of addresses
Status ServiceBuilder::read_host(const Value& value, const char* flag) {
  if (service_["extra_hosts"].kind != Value::Kind::kMapping)
    return set(flag, host_entry(value.text), value);
  for (const Value& one :
       value.kind == Value::Kind::kSequence ? value.children : std::span(&value, 1))
    ES_CHECK(set(flag, host_entry(value.key + ":" + one.text), value));
  return {};
}

Status ServiceBuilder::read_ulimit(const Value& value, const char* flag) {
  if (value.kind != Value::Kind::kMapping) return read_pair(value, flag);
  ES_CHECK(check_section(value, "services.ulimits", project_.warnings));
  return set(flag, value.key + "=" + value["soft"].text + ":" + value["hard"].text, value);
}

Status ServiceBuilder::read_preference(const Value& value, const char* flag) {
  ES_CHECK(check_section(value, "services.deploy.placement.preferences", project_.warnings));
  return set(flag, "spread=" + value["spread"].text, value);
}

Status ServiceBuilder::read_resource(const Value& value, const char* flag) {
  const Value& discrete = value["discrete_resource_spec"];
  ES_CHECK(check_section(value, "services.deploy.resources.reservations.generic_resources",
                         project_.warnings));
  ES_CHECK(check_keys(discrete, "kind value"));
  return set(flag, discrete["kind"].text + "=" + discrete["value"].text, value);
}

}  // namespace es::client::compose
