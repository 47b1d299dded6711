#include "services/cli/channel/channels.h"

#include <fcntl.h>
#include <sys/file.h>

#include <climits>
#include <cstdlib>

#include "core/base/printable.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/cli/channel/channel_check.h"
#include "services/cli/client/document.h"
#include "services/cli/command.h"

namespace es::cli::channel {

namespace {

// The socket is in the run directory of the daemon that is meant, whatever the settings say.
std::string cache_directory(const ChannelOptions& options) {
  char resolved[PATH_MAX];
  if (realpath(options.install.endpoint.c_str(), resolved) == nullptr)
    return options.settings.run_dir + "/channels";
  const std::string socket = resolved;
  return socket.substr(0, socket.rfind('/')) + "/channels";
}

}  // namespace

Result<int> apply_channels(const Console& console, const ChannelOptions& options) {
  EngineClient engine(options.install.endpoint);
  // Without a daemon, a bundle can still repair the program.
  const Result<Json> info = engine.get("/info");
  if (!info.ok() && options.is_scheduled) return info.error();
  ThisNode node{"", "", options.settings.data_dir};
  if (info.ok())
    node = {flag_at(*info, "/Swarm/ControlAvailable") ? text_at(*info, "/Swarm/NodeID") : "",
            text_at(*info, "/Name"), text_at(*info, "/DockerRootDir")};
  if (node.id.empty() && options.is_scheduled) return kExitSuccess;

  // A claim names only the node, so a second process here would take it for its own.
  const std::string directory = cache_directory(options);
  ES_CHECK(os::make_directories(directory, 0700));
  ES_TRY(const os::FileHandle lock, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return unavailable(
        "this node is fetching a bundle already; see `journalctl -u edgeswarm-update`");

  int exit_code = kExitSuccess;
  for (const auto& [name, text] : options.settings.bundle_urls) {
    ES_TRY(registry::Url url, registry::Url::parse(text));
    ChannelCache cache = ChannelCache::load(directory + "/" + name, text);
    const Status checked =
        ChannelCheck(console, engine, options, node, name, std::move(url), cache).run();
    if (!checked.ok()) {
      console.err("edgeswarm: " + one_line("bundle " + name + ": " + checked.error().message) +
                  "\n");
      exit_code = exit_code_of(checked.error());
    }
    ES_CHECK(cache.save(directory + "/" + name));
    if (exit_code == kExitInterrupted) break;
  }
  return exit_code;
}

}  // namespace es::cli::channel
