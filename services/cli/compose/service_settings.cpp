// ServiceBuilder: keys that describe the service itself.

#include "core/base/text.h"
#include "services/cli/compose/service_builder.h"
#include "services/cli/args/image_name.h"
#include "services/cli/args/values.h"

namespace es::cli::compose {

namespace {

Status check_single(const Value& value) {
  return value.kind <= Value::Kind::kText ? Status() : value.wrong("must be a single value");
}

Result<std::vector<std::string>> words_of(const Value& value) {
  if (value.kind == Value::Kind::kMap) return value.wrong("must be a text or a list");
  auto words = split_words(value.text);
  if (!words.ok()) return value.wrong(words.error().message);
  for (const Value& word : value.children) {
    ES_CHECK(check_single(word));
    words->push_back(word.text);
  }
  return words;
}

}  // namespace

Result<Json> object_of(const Value& map) {
  if (map && map.kind != Value::Kind::kMap) return map.wrong("must be a mapping");
  Json object = Json::object();
  for (const Value& one : map.children) {
    ES_CHECK(check_single(one));
    object[one.key] = one.text;
  }
  return object;
}

Result<Json> labels_of(const Project& project, const Value& definition) {
  ES_TRY(Json labels, object_of(definition["labels"]));
  labels[kStackLabel] = project.name;
  return labels;
}

Status ServiceBuilder::text(const Value& value, const char* flag) {
  ES_CHECK(check_single(value));
  return set(flag, value.text, value);
}

Status ServiceBuilder::truth(const Value& value, const char* flag) {
  ES_TRY(const bool is_on, truth_of(value));
  return is_on || value.key == "init" ? set(flag, is_on ? "true" : "false", value) : Status();
}

Status ServiceBuilder::pair(const Value& value, const char* flag) {
  ES_CHECK(check_single(value));
  if (value.key.empty() && value.text.empty()) return {};  // from a variable that is not set
  return set(flag, value.key + "=" + value.text, value);
}

// Without a value, it has that of the client.
Status ServiceBuilder::variable(const Value& value, const char* flag) {
  if (value) return pair(value, flag);
  const auto own = project_.variables.find(value.key);
  return set(flag, own == project_.variables.end() ? value.key : value.key + "=" + own->second,
             value);
}

Status ServiceBuilder::path(const Value& value, const char* flag) {
  ES_CHECK(check_single(value));
  return set(flag, project_.absolute(value.text), value);
}

Status ServiceBuilder::words(const Value& value, const char* member) {
  ES_TRY(container()[member], words_of(value));
  return {};
}

Status ServiceBuilder::image(const Value& value, const char*) {
  const auto name = parse_image(value.text);
  if (!name.ok()) return value.wrong(name.error().message);
  container()["Image"] = *name;
  return {};
}

Status ServiceBuilder::open_input(const Value& value, const char*) {
  ES_TRY(container()["OpenStdin"], truth_of(value));
  return {};
}

Status ServiceBuilder::health_test(const Value& value, const char* flag) {
  if (value.kind == Value::Kind::kText) return text(value, flag);
  ES_TRY(container()["Healthcheck"]["Test"], words_of(value));
  return {};
}

// Docker says that it ignores this key, but follows it, except for "no".
Status ServiceBuilder::restart(const Value& value, const char*) {
  const auto [when, attempts] = cut_at(value.text, ':');
  if (when == "always" || when == "unless-stopped") return {};
  if (when != "on-failure" || service_["deploy.restart_policy"]) {
    project_.warnings.push_back(value.say("stacks ignore this value; use deploy.restart_policy"));
    return {};
  }
  ES_CHECK(set("restart-condition", "on-failure", value));
  return attempts.empty() ? Status() : set("restart-max-attempts", std::string(attempts), value);
}

// "name:ip", "name=ip", or a member of a mapping
Status ServiceBuilder::host(const Value& value, const char* flag) {
  std::string entry =
      service_["extra_hosts"].kind == Value::Kind::kMap ? value.key + ":" + value.text : value.text;
  std::ranges::replace(entry, '=', ':');
  std::erase_if(entry, [](char c) { return c == '[' || c == ']'; });
  return set(flag, entry, value);
}

Status ServiceBuilder::ulimit(const Value& value, const char* flag) {
  if (value.kind != Value::Kind::kMap) return pair(value, flag);
  ES_CHECK(check_keys(value, "soft hard"));
  return set(flag, value.key + "=" + value["soft"].text + ":" + value["hard"].text, value);
}

Status ServiceBuilder::preference(const Value& value, const char* flag) {
  ES_CHECK(check_keys(value, "spread"));
  return set(flag, "spread=" + value["spread"].text, value);
}

Status ServiceBuilder::resource(const Value& value, const char* flag) {
  const Value& discrete = value["discrete_resource_spec"];
  ES_CHECK(check_keys(value, "discrete_resource_spec*"));
  ES_CHECK(check_keys(discrete, "kind value"));
  return set(flag, discrete["kind"].text + "=" + discrete["value"].text, value);
}

}  // namespace es::cli::compose
