#include "services/shared/images/image_config.h"

#include <algorithm>
#include "core/model/image_reference.h"
#include "platform/linux/layers/layer_store.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"
#include "services/shared/json/time_text.h"

namespace es::images {

namespace {

// Ignores members of a wrong type.
HealthCheck read_health_check(const json::Json& check) {
  const auto number = [&](const char* name) {
    const json::Json& value = json::member(check, name);
    return value.is_number_integer() ? value.get<int64_t>() : 0;
  };
  return {.test = json::texts_member(check, "Test").value_or({}),
          .interval = {number("Interval")},
          .timeout = {number("Timeout")},
          .start_period = {number("StartPeriod")},
          .start_interval = {number("StartInterval")},
          .retries = number("Retries")};
}

Result<ports::ImageConfig> read_run_config(const json::Json& config) {
  ports::ImageConfig out;
  ES_TRY(out.env, json::texts_member(config, "Env"));
  ES_TRY(out.entrypoint, json::words_member(config, "Entrypoint"));
  // ENTRYPOINT [""] removes the entrypoint of the base image.
  if (out.entrypoint == std::vector<std::string>{""}) out.entrypoint.clear();
  ES_TRY(out.command, json::words_member(config, "Cmd"));
  ES_TRY(out.dir, json::text_member(config, "WorkingDir"));
  ES_TRY(out.user, json::text_member(config, "User"));
  ES_TRY(out.stop_signal, json::text_member(config, "StopSignal"));
  ES_TRY(out.exposed_ports, json::names_member(config, "ExposedPorts"));
  ES_TRY(out.volumes, json::names_member(config, "Volumes"));
  ES_TRY(out.labels, json::text_map_member(config, "Labels"));
  out.health_check = read_health_check(json::member(config, "Healthcheck"));
  out.shell = json::words_member(config, "Shell").value_or({});
  // The configuration stays in memory, and each start of a task merges it with the service's.
  for (const size_t count :
       {out.env.size(), out.entrypoint.size(), out.command.size(), out.exposed_ports.size(),
        out.volumes.size(), out.labels.size(), out.health_check.test.size(), out.shell.size()}) {
    if (count > kMaxConfigMembers)
      return over_limit("more than " + std::to_string(kMaxConfigMembers) +
                        " labels, environment variables, ports, volumes or command arguments");
  }
  return out;
}

Result<ports::Image> read(const json::Json& document) {
  if (!document.is_object()) return invalid("not a JSON object");
  ports::Image image;
  ES_TRY(image.platform.architecture, json::text_member(document, "architecture"));
  ES_TRY(image.platform.os, json::text_member(document, "os"));
  ES_TRY(image.platform.variant, json::text_member(document, "variant"));
  if (image.platform.architecture.empty() || image.platform.os.empty())
    return invalid("\"architecture\" and \"os\" are missing");
  if (image.platform.architecture == kAnyArchitecture) image.platform.architecture.clear();
  ES_TRY(const std::string created, json::text_member(document, "created"));
  // Only for display, so an invalid time is not an error.
  if (auto time = json::parse_rfc3339(created); time.ok()) image.created_at = *time;

  ES_TRY(image.layers, json::texts_member(json::member(document, "rootfs"), "diff_ids"));
  if (image.layers.size() > kMaxLayers)
    return over_limit("it has more than " + std::to_string(kMaxLayers) + " layers");
  for (const std::string& diff_id : image.layers) {
    if (!is_digest(diff_id))
      return invalid("\"diff_ids\" contains an entry that is not a sha256 digest");
  }
  ES_TRY(image.config, read_run_config(json::member(document, "config")));
  return image;
}

// Like Go's decoder, replaces bytes that are not UTF-8 with U+FFFD; json::print() does this.
Result<json::Json> parse_as_docker(std::string_view text) {
  auto document = json::parse_image_document(text);
  if (document.ok() || document.error().code == Errc::kLimit) return document;
  const auto readable = json::parse_image_document(json::print(std::string(text)));
  return readable.ok() ? json::parse_image_document(readable->get_ref<const std::string&>())
                       : document;
}

}  // namespace

Result<ports::Image> read_image_config(std::string_view json_text) {
  if (json_text.size() > kMaxConfigBytes)
    return over_limit("the image's configuration is larger than 1 MiB");
  auto document = parse_as_docker(json_text);
  auto image = document.ok() ? read(*document) : Result<ports::Image>(std::move(document).error());
  if (!image.ok()) return prefixed("the image's configuration: ", image.error());
  image->id = layers::digest_of(json_text);
  return image;
}

std::string content_digest(ports::Image image) {
  ports::ImageConfig& config = image.config;
  std::ranges::sort(config.exposed_ports);
  std::ranges::sort(config.volumes);
  return layers::digest_of(json::print(json::Json::array(
      {platform_text(image.platform), image.layers, config.env, config.entrypoint, config.command,
       config.dir, config.user, config.stop_signal, config.exposed_ports, config.volumes,
       config.shell, config.labels, config.health_check.test, config.health_check.interval.ns,
       config.health_check.timeout.ns, config.health_check.start_period.ns,
       config.health_check.start_interval.ns, config.health_check.retries})));
}

}  // namespace es::images
