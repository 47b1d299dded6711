#include "services/cli/stack/local_engine.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/bundle/image_pins.h"
#include "services/cli/client/archive_contents.h"
#include "services/cli/client/archive_upload.h"
#include "services/cli/client/archives.h"
#include "services/cli/client/document.h"
#include "services/cli/client/local_program.h"
#include "services/cli/compose/build_arguments.h"
#include "services/images/reference.h"

namespace es::cli {

namespace {

using Words = std::vector<std::string>;

Result<Words> platforms_of_nodes(EngineClient& engine) {
  const Platform known[] = {{"arm64", "linux", ""},
                            {"arm", "linux", "v7"},
                            {"arm", "linux", "v6"},
                            {"amd64", "linux", ""}};
  std::set<std::string> found;
  ES_CHECK(engine.for_each("/nodes", [&](const Json& node) {
    for (const Platform& platform : known) {
      if (machine_name(platform) == text_at(node, "/Description/Platform/Architecture"))
        found.insert(platform_text(platform));
    }
    return Status();
  }));
  return Words(found.begin(), found.end());
}

// "linux/arm/v7"
Platform platform_named(const std::string& text) {
  const auto [os, rest] = cut_at(text, '/');
  const auto [architecture, variant] = cut_at(rest, '/');
  return {std::string(architecture), std::string(os), std::string(variant)};
}

// Podman would take a short name for one of localhost, or ask which registry is meant.
std::string qualified_name(const std::string& image) {
  const images::RemoteName name = images::RemoteName::parse(image).value_or({});
  if (name.path.empty()) return image;
  return name.registry + "/" + name.path +
         (name.digest.empty() ? ":" + name.tag : "@" + name.digest);
}

class Shipment {
 public:
  Shipment(const Console& console, const std::string& endpoint)
      : console_(console), endpoint_(endpoint), engine_(endpoint) {}

  Status build(const compose::BuildArguments& build, const std::string& image,
               const std::string& platform) {
    console_.out(one_line("Building " + image + " for " + platform) + "\n");
    Words words{"build", "--platform", platform, "--tag", qualified_name(image)};
    words.insert(words.end(), build.words.begin(), build.words.end());
    // Podman's default format, OCI, drops HEALTHCHECK and SHELL. This is a variable and not a flag,
    // because the program `docker` may be Podman.
    setenv("BUILDAH_FORMAT", "docker", 1);
    ES_TRY(const os::FileHandle input, open_temporary_file());
    if (!os::write_all(input.get(), build.input) || lseek(input.get(), 0, SEEK_SET) != 0)
      return os::os_error("cannot write a temporary file (see TMPDIR)");
    ES_CHECK(run(words, input.get(), STDERR_FILENO, STDERR_FILENO));
    return send(image, platform, STDERR_FILENO,
                "check that its base has this platform, and build with `no_cache: true`");
  }

  // An engine that has the image for the platform needs no network.
  Status fetch(const std::string& image, const std::string& platform) {
    const char* const remedy = "name an image that has this platform, or set `platform`";
    const Status sent = send(image, platform, -1, remedy);
    if (sent.ok() || sent.error().code != Errc::kPrecondition) return sent;
    ES_CHECK(run({"pull", "--platform", platform, qualified_name(image)}, -1, STDERR_FILENO,
                 STDERR_FILENO));
    return send(image, platform, STDERR_FILENO, remedy);
  }

  Status finish() { return pins_.join_platforms(); }

 private:
  Status run(Words words, int input, int output, int errors) {
    words.insert(words.begin(), program_);
    Result<int> pid = spawn_program(words, input, output, errors);
    if (!pid.ok() && pid.error().code == Errc::kNotFound) {
      words[0] = program_ = "podman";
      pid = spawn_program(words, input, output, errors);
    }
    if (!pid.ok() && pid.error().code == Errc::kNotFound)
      return not_found("cannot find docker or podman in $PATH; install one on this machine");
    if (!pid.ok()) return pid.error();
    if (wait_for_program(*pid) == 0) return {};
    return Error{Errc::kPrecondition,
                 "`" + program_ + " " + words[1] + "` has failed; nothing was deployed"};
  }

  // `remedy` is what the user is told if the engine's image is for another platform.
  Status send(const std::string& image, const std::string& platform, int errors,
              const char* remedy) {
    ES_TRY(const os::FileHandle archive, open_temporary_file());
    ES_CHECK(run({"save", qualified_name(image)}, -1, archive.get(), errors));
    lseek(archive.get(), 0, SEEK_SET);
    layers::FilePart saved{os::FileHandle(dup(archive.get()))};
    ES_TRY(const ArchiveContents contents, read_archive_contents(saved));
    if (std::ranges::none_of(contents.platforms, [&](const Platform& one) {
          return runs_natively(platform_named(platform), one);
        }))
      return Error{Errc::kPrecondition,
                   program_ + " has no image " + image + " for " + platform + "; " + remedy};
    const std::string digest(cut_at(image, '@').second);
    if (!digest.empty() && !contents.digests.contains(digest))
      return invalid(
          "`" + program_ + " save` does not keep the digest of " + image +
          "; name it by a tag, or load an archive from `skopeo copy --preserve-digests`");
    lseek(archive.get(), 0, SEEK_SET);
    uint64_t sent_bytes = 0;
    http::ClientRequest request = load_request(true);
    request.on_upload_progress = [&](uint64_t bytes) { sent_bytes = bytes; };
    ES_TRY(const http::Response response, upload_archive(endpoint_, archive.get(), request));
    ES_CHECK(print_load_response(console_, response.body, true));
    console_.out(one_line("Sent " + human_size(sent_bytes) + " of " + image + " for " + platform) +
                 "\n");
    return pins_.note_load(response.body);
  }

  const Console& console_;
  const std::string& endpoint_;
  EngineClient engine_;
  bundle::ImagePins pins_{engine_};
  std::string program_ = "docker";
};

}  // namespace

Status ship_images(const Console& console, const std::string& endpoint,
                   const compose::Project& project,
                   const std::vector<compose::StackObject>& objects, ShipOptions options) {
  struct Wanted {
    const compose::StackObject& service;
    std::optional<compose::BuildArguments> build;
    Words platforms;
  };
  EngineClient engine(endpoint);
  ES_TRY(const Words of_nodes, platforms_of_nodes(engine));
  std::map<std::string, Wanted> images;  // by name; a service may use what another one builds
  for (const bool takes_built : {true, false}) {
    for (const compose::StackObject& one : objects) {
      if (one.kind != "service" || one.spec.contains(compose::kBuiltImagesMember) != takes_built)
        continue;
      const compose::Value& service =
          *project.document["services"].find(one.name.substr(project.name.size() + 1));
      Wanted wanted{one, {}, compose::platforms_of_service(service)};
      if (wanted.platforms.empty()) wanted.platforms = of_nodes;
      if (takes_built && options.builds) {
        ES_TRY(wanted.build, compose::build_arguments(project, service["build"]));
      } else if (takes_built || !options.sends_images) {
        wanted.platforms.clear();
      }
      images.try_emplace(text_at(one.spec, "/TaskTemplate/ContainerSpec/Image"), std::move(wanted));
    }
  }
  Shipment shipment(console, endpoint);
  for (const auto& [image, wanted] : images) {
    for (const std::string& platform : wanted.platforms) {
      const Status shipped = wanted.build ? shipment.build(*wanted.build, image, platform)
                                          : shipment.fetch(image, platform);
      if (!shipped.ok()) return prefixed(wanted.service.location, shipped.error());
    }
  }
  return shipment.finish();
}

}  // namespace es::cli
