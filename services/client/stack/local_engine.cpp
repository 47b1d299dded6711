#include "services/client/stack/local_engine.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/local_program.h"
#include "platform/linux/os/os_error.h"
#include "services/client/compose/build_arguments.h"
#include "services/client/console/document.h"
#include "services/client/engine/archive_contents.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/loaded_images.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/reference.h"

namespace es::client {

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

// One image, which several services may have under their own names.
struct WantedImage {
  Words names;
  std::string location;                          // of the first of these services
  std::optional<compose::BuildArguments> build;  // nothing: it is pulled
  Words platforms;
};

Result<std::vector<WantedImage>> wanted_images(const compose::Project& project,
                                               const std::vector<StackService>& services,
                                               ShipOptions options, const Words& platforms) {
  std::vector<WantedImage> images;
  std::set<std::string> seen;  // a service may use what another one builds
  for (const bool takes_built : {true, false}) {
    for (const StackService& one : services) {
      if (one.built_images.has_value() != takes_built) continue;
      ES_TRY(const std::string name, images::familiar_reference(one.container().image));
      if (!seen.insert(name).second || !(takes_built ? options.builds : options.sends_images))
        continue;
      const compose::Value& service = compose::definition_of(project, one);
      WantedImage wanted{{}, one.location, {}, compose::platforms_of_service(service)};
      if (wanted.platforms.empty()) wanted.platforms = platforms;
      if (const auto only = options.platforms.find(one.container().image);
          only != options.platforms.end())
        wanted.platforms = {platform_text(platform_named(only->second))};
      if (takes_built) {
        ES_TRY(wanted.build, compose::build_arguments(project, service["build"]));
      }
      const auto same = std::ranges::find_if(images, [&](const WantedImage& other) {
        return other.build && other.build == wanted.build && other.platforms == wanted.platforms;
      });
      (same == images.end() ? images.emplace_back(std::move(wanted)) : *same).names.push_back(name);
    }
  }
  return images;
}

class LocalEngine {
 public:
  // `loaded`: the images that need no archive.
  LocalEngine(const Console& console, std::vector<schema::LoadedImage> loaded)
      : console_(console), loaded_(std::move(loaded)) {}

  // Each image is saved at once, because the one for the next platform takes its name in the engine.
  Status supply(const std::vector<WantedImage>& images) {
    for (const WantedImage& wanted : images) {
      for (const std::string& platform : wanted.platforms) {
        const Status done = wanted.build ? build(wanted, platform) : fetch(wanted.names, platform);
        if (!done.ok()) return prefixed(wanted.location, done.error());
      }
    }
    return {};
  }

  std::vector<SavedImage> archives;
  ImageDigests found;  // of the images that were loaded already

 private:
  Status build(const WantedImage& wanted, const std::string& platform) {
    console_.out(one_line("Building " + joined_with(wanted.names, ", ") + " for " + platform) +
                 "\n");
    Words words{"build", "--platform", platform};
    for (const std::string& name : wanted.names)
      words.insert(words.end(), {"--tag", qualified_name(name)});
    words.insert(words.end(), wanted.build->words.begin(), wanted.build->words.end());
    // Podman's default format, OCI, drops HEALTHCHECK and SHELL. This is a variable and not a flag,
    // because the program `docker` may be Podman.
    setenv("BUILDAH_FORMAT", "docker", 1);
    ES_TRY(const os::FileHandle input, open_temporary_file());
    if (!os::write_all(input.get(), wanted.build->input) || lseek(input.get(), 0, SEEK_SET) != 0)
      return os::os_error("cannot write a temporary file (see TMPDIR)");
    compose::Variables added = wanted.build->environment;
    std::erase_if(added, [](const auto& one) { return std::getenv(one.first.c_str()) != nullptr; });
    for (const auto& [name, value] : added) setenv(name.c_str(), value.c_str(), 1);
    const Status built = run(words, input.get(), STDERR_FILENO, STDERR_FILENO);
    for (const auto& [name, value] : added) unsetenv(name.c_str());
    ES_CHECK(built);
    // For FROM scratch, the cache of Podman 4.3 and 5.8 can return the image of another platform.
    return save(wanted.names, platform, STDERR_FILENO,
                "check that its base has this platform, and build with `no_cache: true`");
  }

  // An engine that has the image for the platform needs no network.
  Status fetch(const Words& names, const std::string& platform) {
    const char* const remedy = "name an image that has this platform, or set `platform`";
    const Status saved = save(names, platform, -1, remedy);
    if (saved.ok() || saved.error().code != Errc::kPrecondition) return saved;
    ES_CHECK(run({"pull", "--platform", platform, qualified_name(names[0])}, -1, STDERR_FILENO,
                 STDERR_FILENO));
    return save(names, platform, STDERR_FILENO, remedy);
  }

  Status run(Words words, int input, int output, int errors) {
    words.insert(words.begin(), program_);
    Result<int> pid = os::spawn_program(words, input, output, errors);
    if (!pid.ok() && pid.error().code == Errc::kNotFound) {
      words[0] = program_ = "podman";
      pid = os::spawn_program(words, input, output, errors);
    }
    if (!pid.ok() && pid.error().code == Errc::kNotFound)
      return not_found("cannot find docker or podman in $PATH; install one on this machine");
    if (!pid.ok()) return pid.error();
    if (os::wait_for_program(*pid) == 0) return {};
    return precondition("`" + program_ + " " + words[1] + "` has failed; nothing was deployed");
  }

  // Returns true if the cluster has the engine's image. Podman, whose IDs lack "sha256:", does not
  // show the whole configuration, but its ID is the digest of that.
  bool find_loaded(const Words& names, const std::string& platform) {
    if (loaded_.empty() || names[0].find('@') != std::string::npos) return false;
    const auto text =
        os::output_of_program({program_, "image", "inspect", qualified_name(names[0])});
    const Json list = json::parse(text.value_or("")).value_or({});
    const Json& shown = list.is_array() && !list.empty() ? list[0] : list;
    const auto image = images::read_image_config(
        json::print({{"architecture", text_at(shown, "/Architecture")},
                     {"os", text_at(shown, "/Os")},
                     {"variant", text_at(shown, "/Variant")},
                     {"config", value_at(shown, "/Config")},
                     {"rootfs", {{"diff_ids", value_at(shown, "/RootFS/Layers")}}}}));
    if (!image.ok() || !runs_natively(platform_named(platform), image->platform)) return false;
    const std::string id = text_at(shown, "/Id");
    const std::string content = id.starts_with("sha256:") ? images::content_digest(*image) : "none";
    Words digests;
    for (const std::string& name : names) {
      const auto same = std::ranges::find_if(loaded_, [&](const schema::LoadedImage& one) {
        return (one.name.empty() || one.name == name) &&
               (one.digest == id || one.digest == "sha256:" + id || one.content_digest == content);
      });
      if (same == loaded_.end()) return false;
      digests.push_back(same->digest);
    }
    for (size_t i = 0; i < names.size(); ++i) found[names[i]].push_back(digests[i]);
    return true;
  }

  // `remedy` is what the user is told if the engine's image is for another platform.
  Status save(const Words& names, const std::string& platform, int errors, const char* remedy) {
    if (find_loaded(names, platform)) return {};
    const std::string& image = names[0];
    ES_TRY(os::FileHandle archive, open_temporary_file());
    Words words{"save"};
    std::ranges::transform(names, std::back_inserter(words), qualified_name);
    ES_CHECK(run(words, -1, archive.get(), errors));
    lseek(archive.get(), 0, SEEK_SET);
    layers::FilePart saved{os::FileHandle(dup(archive.get()))};
    ES_TRY(const ArchiveContents contents, read_archive_contents(saved));
    if (std::ranges::none_of(contents.platforms, [&](const Platform& one) {
          return runs_natively(platform_named(platform), one);
        }))
      return precondition(program_ + " has no image " + image + " for " + platform + "; " + remedy);
    const std::string digest(cut_at(image, '@').second);
    if (!digest.empty() && !contents.digests.contains(digest))
      return invalid(
          "`" + program_ + " save` does not keep the digest of " + image +
          "; name it by a tag, or load an archive from `skopeo copy --preserve-digests`");
    lseek(archive.get(), 0, SEEK_SET);
    archives.push_back({image + " for " + platform, std::move(archive)});
    return {};
  }

  const Console& console_;
  const std::vector<schema::LoadedImage> loaded_;
  std::string program_ = "docker";
};

}  // namespace

Result<std::vector<SavedImage>> save_images(const Console& console, const compose::Project& project,
                                            const std::vector<StackService>& services,
                                            ShipOptions options,
                                            const std::vector<std::string>& platforms) {
  ES_TRY(const auto images, wanted_images(project, services, options, platforms));
  LocalEngine local(console, {});
  ES_CHECK(local.supply(images));
  return std::move(local.archives);
}

Result<Labels> ship_images(const Console& console, const std::string& endpoint,
                           const compose::Project& project,
                           const std::vector<StackService>& services, ShipOptions options) {
  EngineClient engine(endpoint);
  ES_TRY(const Words platforms, platforms_of_nodes(engine));
  ES_TRY(const auto images, wanted_images(project, services, options, platforms));
  Words names;
  for (const WantedImage& one : images)
    names.insert(names.end(), one.names.begin(), one.names.end());
  ES_TRY(auto loaded, list_loaded_images(engine, names, true));
  LocalEngine local(console, std::move(loaded));
  ES_CHECK(local.supply(images));
  for (const SavedImage& one : local.archives) {
    uint64_t sent_bytes = 0;
    http::ClientRequest request = load_request(true);
    request.on_upload_progress = [&](uint64_t bytes) { sent_bytes = bytes; };
    ES_TRY(const http::Response response, upload_archive(endpoint, one.archive.get(), request));
    ES_CHECK(print_load_response(console, response.body, true));
    console.out(one_line("Sent " + human_size(sent_bytes) + " of " + one.title) + "\n");
    note_load(response.body, local.found);
  }
  EngineClient later(endpoint);  // the daemon may have closed the idle connection
  return name_images(later, local.found);
}

}  // namespace es::client
