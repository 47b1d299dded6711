#include "core/base/utf8.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/image_name.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/client/registry_auth.h"
#include "services/cli/commands/all.h"
#include "services/cli/spec/edits.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// `words` are the image and its arguments.
Result<Json> make_spec(const SpecEdits& edits, const std::vector<std::string>& words) {
  Json spec = edits.initial_spec();
  if (!spec.contains("Labels")) spec["Labels"] = Json::object();
  // Like Docker's client. The daemon then names the endpoint mode, which Traefik needs.
  if (!spec.contains("EndpointSpec")) spec["EndpointSpec"] = Json::object();
  if (!spec.contains("Mode")) spec["Mode"] = Json{{"Replicated", Json::object()}};
  Json& container = spec["TaskTemplate"]["ContainerSpec"];
  const auto image = parse_image(words.front());
  if (!image.ok())
    return invalid("IMAGE: \"" + shortened(words.front()) + "\": " + image.error().message);
  container["Image"] = *image;
  if (words.size() > 1)
    container["Args"] = std::vector<std::string>(words.begin() + 1, words.end());
  return spec;
}

}  // namespace

Result<int> service_create(Call& call) {
  SpecEdits edits;
  WaitOptions options;
  ImageOptions image;
  std::vector<std::string> words;
  Syntax syntax(call, {"service create --mode global --network host busybox httpd -f",
                       "service create --replicas 3 --network host --limit-memory 128m app",
                       "service create --network host --constraint node.role==worker agent",
                       "service create --network host --mount type=tmpfs,target=/tmp app"});
  edits.declare_create(syntax);
  options.declare(syntax);
  image.declare(syntax);
  syntax.arguments(words, 1, SIZE_MAX);
  syntax.stop_at_first_argument();
  if (const auto code = syntax.parse()) return *code;

  auto spec = make_spec(edits, words);
  if (!spec.ok()) return syntax.usage_error(spec.error().message);

  EngineClient engine(call.endpoint);
  engine.set_flag_lookup([&edits](const std::string& pointer) { return edits.flag_of(pointer); });
  image.apply(call.console, engine, *spec);
  ES_TRY(const Json response, engine.post("/services/create", *spec));
  const std::string id = text_at(response, "/ID");
  ES_CHECK(finish_change(call, engine, id, parse_update_result(response, id), options));
  return kExitSuccess;
}

}  // namespace es::cli
