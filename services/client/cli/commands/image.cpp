// The commands for images.

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/printable.h"
#include "platform/linux/os/file.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/listing.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/registry_auth.h"
#include "services/client/progress/display.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

std::vector<ImageName> names_of(const Json& image) {
  std::vector<ImageName> names;
  for (const Json& tag : value_at(image, "/RepoTags"))
    names.push_back(split_image_name(text_of(tag)));
  if (names.empty()) names.push_back({"<none>", "<none>"});
  return names;
}

ProgressLine line_of(const Json& message) {
  ProgressLine line{text_at(message, "/id"), text_at(message, "/status")};
  const auto done = static_cast<uint64_t>(number_at(message, "/progressDetail/current"));
  const auto total = static_cast<uint64_t>(number_at(message, "/progressDetail/total"));
  if (total == 0) return line;
  line.text += " " + human_size(done) + "/" + human_size(total);
  line.text.resize(std::max<size_t>(line.text.size(), 25), ' ');
  line.steps = std::max(1, static_cast<int>(done * kStepsToRunning / total));
  line.is_detail = true;
  return line;
}

// Redraws the line if its text has changed.
void show_upload(const Console& console, uint64_t sent_bytes, std::string& shown) {
  const std::string text = "Sent " + human_size(sent_bytes);
  if (text == shown) return;
  shown = text;
  console.out("\r" + text + "\033[K");
}

}  // namespace

Result<int> image_ls(Call& call) {
  ListOptions options;
  Syntax syntax(call,
                {"image ls", "image ls busybox", "image ls --format '{{.Repository}}:{{.Tag}}'"});
  options.declare(syntax);
  syntax.flag(options.no_trunc, "no-trunc", "Do not shorten IDs");
  auto& references = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (!references.empty()) options.filters.push_back("reference=" + references.front());

  EngineClient engine(call.endpoint);
  Listing listing;
  listing.columns = {{"Repository", "REPOSITORY", true, 16, false, true},
                     {"Tag", "TAG", true, 8},
                     {"ID", "IMAGE ID"},
                     {"CreatedSince", "CREATED"},
                     {"Size", "SIZE"}};
  std::string ids;
  const std::string target =
      "/images/json" + query({{"filters", filters_document(options.filters)}});
  ES_CHECK(engine.for_each(target, [&](const Json& image) -> Status {
    const std::string id =
        options.no_trunc ? text_at(image, "/Id") : short_id(text_at(image, "/Id"));
    const WallTime created{seconds(std::max<int64_t>(number_at(image, "/Created"), 0)).ns};
    const std::string since =
        created == WallTime{} ? "N/A" : human_duration(call.console.now() - created) + " ago";
    ids += id + "\n";
    for (ImageName& name : names_of(image)) {
      listing.rows.push_back({std::move(name.repository), std::move(name.tag), id, since,
                              human_size(static_cast<uint64_t>(number_at(image, "/Size")))});
    }
    return {};
  }));
  if (options.quiet)
    call.console.out(ids);
  else
    ES_CHECK(listing.print(call.console, options.format));
  return kExitSuccess;
}

Result<int> image_history(Call& call) {
  std::string format;
  Syntax syntax(call, {"image history app:2", "image history --format '{{.CreatedBy}}' app:2"});
  declare_format(syntax, format);
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const Json steps,
         EngineClient(call.endpoint).get("/images/" + path_escape(names[0]) + "/history"));
  Listing listing;
  listing.columns = {
      {"CreatedSince", "CREATED"}, {"CreatedBy", "CREATED BY", true, 20}, {"Size", "SIZE"}};
  for (const Json& step : steps) {
    const WallTime created{seconds(number_at(step, "/Created")).ns};
    listing.rows.push_back(
        {created.ns == 0 ? "N/A" : human_duration(call.console.now() - created) + " ago",
         text_at(step, "/CreatedBy"), size_at(step, "/Size")});
  }
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> image_pull(Call& call) {
  bool quiet = false;
  std::string platform;
  Syntax syntax(call, {"image pull nginx:alpine",
                       "image pull --platform linux/arm/v7 registry.lan:5000/app:2"});
  syntax.flag(quiet, "q,quiet", "Do not show progress");
  syntax.text(platform, "platform", "PLATFORM",
              "Pull the image for this platform, such as linux/arm/v7");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const std::string image, parse_image(names[0]));
  EngineClient engine(call.endpoint);
  engine.set_registry_auth(registry_auth_for(call.console, image));
  ProgressDisplay display(call.console);
  std::vector<ProgressLine> lines;
  const auto show = [&](const Json& message) -> Status {
    const ProgressLine line = line_of(message);
    if (quiet) return {};
    if (line.label.empty()) {
      call.console.out(one_line(line.text) + "\n");
      return {};
    }
    const auto same = std::ranges::find(lines, line.label, &ProgressLine::label);
    (same == lines.end() ? lines.emplace_back() : *same) = line;
    display.show(lines);
    return {};
  };
  ES_CHECK(engine.follow(
      "POST", "/images/create" + query({{"fromImage", image}, {"platform", platform}}), show));
  if (quiet) call.console.out(image + "\n");
  return kExitSuccess;
}

Result<int> image_load(Call& call) {
  std::string input;
  bool quiet = false;
  Syntax syntax(call, {"image load -i app.tar.gz", "image load < app.tar"});
  syntax.text(input, "i,input", "FILE",
              "Archive from `docker save` or in OCI format; gzip and zstd are accepted "
              "(default: standard input)");
  syntax.flag(quiet, "q,quiet", "Print nothing on success");
  if (const auto code = syntax.parse()) return *code;
  const bool is_standard_input = input.empty() || input == "-";
  os::FileHandle file;
  if (!is_standard_input) {
    ES_TRY(file, os::open_file(input, O_RDONLY));
  }
  const int archive = is_standard_input ? STDIN_FILENO : file.get();
  if (::isatty(archive) == 1)
    return syntax.usage_error(
        "standard input is a terminal; use -i FILE, or pipe an archive to this command");

  std::string shown;
  http::ClientRequest request = load_request(quiet);
  if (call.console.is_terminal && !quiet) {
    request.on_upload_progress = [&](uint64_t sent_bytes) {
      show_upload(call.console, sent_bytes, shown);
    };
  }
  const auto response = upload_archive(call.endpoint, archive, std::move(request));
  if (!shown.empty()) call.console.out("\r\033[K");
  if (!response.ok()) return response.error();
  ES_CHECK(print_load_response(call.console, response->body, quiet));
  return kExitSuccess;
}

Result<int> image_save(Call& call) {
  std::string output;
  Syntax syntax(call,
                {"image save -o /media/usb/app.tar app:2", "image save app:2 | gzip > app.tar.gz"});
  syntax.text(output, "o,output", "FILE", "Write to FILE (default: standard output)");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  if (output.empty() && call.console.is_terminal)
    return syntax.usage_error("standard output is a terminal; use -o FILE");

  std::vector<std::pair<std::string, std::string>> parameters;
  for (const std::string& name : names) parameters.emplace_back("names", name);
  ES_CHECK(download_archive(call.endpoint, "/images/get" + query(parameters), output));
  return kExitSuccess;
}

Result<int> image_tag(Call& call) {
  Syntax syntax(call, {"image tag busybox:latest tools:1", "image tag 3f2a1b app"});
  auto& names = syntax.arguments(2, 2);
  if (const auto code = syntax.parse()) return *code;

  const ImageName target = split_image_name(names[1]);
  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post("/images/" + path_escape(names[0]) + "/tag" +
                       query({{"repo", target.repository}, {"tag", target.tag}})));
  return kExitSuccess;
}

Result<int> image_rm(Call& call) {
  bool force = false;
  Syntax syntax(call, {"image rm busybox:latest"});
  syntax.flag(force, "f,force", "Remove the image even if it has several tags");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_TRY(const Json removed,
           engine.remove("/images/" + path_escape(name) + query({{"force", force ? "1" : ""}})));
    for (const Json& one : removed) {
      for (const auto& [action, target] : one.items())
        call.console.out(action + ": " + one_line(text_of(target)) + "\n");
    }
    return {};
  });
}

Result<int> image_prune(Call& call) {
  std::vector<std::string> filters;
  bool all = false;
  bool force = false;
  Syntax syntax(call, {"image prune", "image prune --all --force --filter until=720h"});
  syntax.flag(all, "a,all", "Also remove tagged images");
  syntax.texts(filters, "filter", "FILTER",
               "Filter by until=TIME, label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Confirm the removal; required with --all");
  if (const auto code = syntax.parse()) return *code;
  if (all && !force)
    return syntax.usage_error("this may delete the only copy of an image; confirm with --force");

  if (all) filters.emplace_back("dangling=false");
  ES_TRY(const Json response,
         EngineClient(call.endpoint)
             .post("/images/prune" + query({{"filters", filters_document(filters)}})));
  for (const Json& one : value_at(response, "/ImagesDeleted")) {
    for (const auto& [how, name] : one.items()) call.console.out(how + ": " + text_of(name) + "\n");
  }
  call.console.out("Total reclaimed space: " + size_at(response, "/SpaceReclaimed") + "\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
