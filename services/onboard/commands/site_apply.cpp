#include "services/onboard/commands/site_apply.h"

#include <algorithm>
#include <climits>
#include <cstdlib>
#include <string>

#include "core/base/backoff.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/membership/founding.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"
#include "services/onboard/updater/installer.h"
#include "services/onboard/updater/usb_stick.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/config/config_file.h"
#include "services/shared/config/settings.h"
#include "services/shared/upgrade/board_trust.h"

namespace es::client::cli {
namespace {

// BundleFinder: looks for the bundle of a site beside edgeswarm.conf, and then on USB sticks.
class BundleFinder {
 public:
  // `settings` must outlive this object.
  explicit BundleFinder(const config::Settings& settings) : settings_(settings) {}

  // The file can be read until the next call. Errors: kNotFound, with the remedy; those of
  // BundleFile::open() for a file with the right name; kIo.
  Result<bundle::BundleFile> find();
  // The timer does not look at a stick that is mounted, and the stick may have a later bundle.
  void unmount() { sticks_.clear(); }

 private:
  const config::Settings& settings_;
  std::vector<std::unique_ptr<channel::UsbStick>> sticks_;
};

// On the card image, /etc/edgeswarm.conf is a link into the boot partition.
std::string real_directory_of(const std::string& file) {
  char resolved[PATH_MAX];
  const std::string path = realpath(file.c_str(), resolved) != nullptr ? resolved : file;
  return path.substr(0, path.rfind('/'));
}

Result<bundle::BundleFile> BundleFinder::find() {
  const std::string& name = settings_.site.bundle;
  const bundle::Trust trust = upgrade::read_trust(settings_, settings_.data_dir);
  sticks_.clear();
  auto found =
      bundle::BundleFile::open(real_directory_of(settings_.config_file) + "/" + name, &trust);
  if (found.ok()) return found;
  ES_TRY(sticks_, channel::UsbStick::find(name, settings_.run_dir));
  for (const auto& stick : sticks_) {
    found = bundle::BundleFile::open(stick->path_of(name), &trust);
    if (found.ok()) return found;
  }
  sticks_.clear();
  if (found.error().code != Errc::kNotFound) return found;
  return not_found(name + " is not on the card; plug in a USB stick that has it");
}

constexpr Duration kSitePollInterval = seconds(2);
// After a deploy has failed. Each attempt reads the whole bundle, and loads its images.
constexpr Duration kMinFirstDeployBackoff = seconds(5);
constexpr Duration kMaxFirstDeployBackoff = hours(1);

class FirstDeploy {
 public:
  FirstDeploy(const Console& console, const config::Settings& settings)
      : console_(console),
        settings_(settings),
        endpoint_(config::socket_in(settings.run_dir)),
        finder_(settings) {}

  // Returns when there is nothing left to do, which may be never.
  void run();

 private:
  Status attempt();
  Status check_boards(EngineClient& engine);
  Status deploy(EngineClient& engine);

  const Console& console_;
  const config::Settings& settings_;
  const std::string endpoint_;
  BundleFinder finder_;
  std::optional<Instant> wait_end_;  // for the last boards
  Backoff backoff_{kMinFirstDeployBackoff, kMaxFirstDeployBackoff};
  Duration pause_;  // until the next attempt
};

// A volume stays where its task first runs, so an early deploy would put all data on a few boards.
Status FirstDeploy::check_boards(EngineClient& engine) {
  const std::vector<std::string>& boards = settings_.site.boards;
  std::vector<std::string> missing = boards;
  ES_CHECK(engine.for_each("/nodes", [&missing](const Json& node) {
    if (text_at(node, "/Status/State") == "ready")
      std::erase(missing, text_at(node, "/Description/Hostname"));
    return Status();
  }));
  if (!wait_end_) wait_end_ = os::steady_now() + settings_.site.wait_timeout;
  const bool has_most =
      boards.size() - missing.size() >= membership::majority_of_boards(boards.size());
  if (missing.empty() || (has_most && os::steady_now() >= *wait_end_)) return {};
  return unavailable("waiting for " + joined_with(missing, ", "));
}

// Returns true if a channel has brought a key list and stacks. The list may have revoked the bundle
// of the cards, which nobody can replace, and which the site no longer needs.
bool has_listed_release(EngineClient& engine) {
  return std::ranges::any_of(bundles::fetch_channels(engine).value_or({}), [](const Channel& one) {
    return one.has_deployed && one.last.key_list != 0;
  });
}

// The bundle comes first, so that whoever is at the site hears of a missing stick at once.
Status FirstDeploy::deploy(EngineClient& engine) {
  auto found = finder_.find();
  if (!found.ok() && found.error().code == Errc::kUnauthorized && has_listed_release(engine))
    return {};
  ES_TRY(const auto file, std::move(found));
  if (const bundle::KeyList& list = file.header().manifest.key_list; list.version != 0)
    ES_CHECK(bundles::offer_key_list(engine, list.text));
  if (file.header().manifest.name != config::kSiteSeries)
    return invalid(file.path() + " must be a bundle of the name " + config::kSiteSeries);
  ES_CHECK(check_boards(engine));
  pause_ = backoff_.next();
  return bundles::install(console_, engine, file,
                          {.is_system_daemon = true,
                           .endpoint = endpoint_,
                           .data_directory = settings_.data_dir,
                           .is_first = true,
                           .site_name = settings_.site_name});
}

// Only `swarm update` can refuse such an address, because the laptop did not see the site's network.
Status check_site_address(const Json& floating) {
  if (floating.is_null() || flag_at(floating, "/OnLAN")) return {};
  return invalid("it is not in the network of the floating address " + text_at(floating, "/Addr") +
                 "; choose another one with `edgeswarm swarm update --floating-addr`");
}

// A first card that was flashed again must not bring back its old stacks and images. It has joined
// as a worker, or else finds that the cluster has had a bundle.
Status FirstDeploy::attempt() {
  EngineClient engine(endpoint_);
  ES_TRY(const Json info, engine.get("/info"));
  if (text_at(info, "/Swarm/LocalNodeState") != "active")
    return unavailable("waiting for the cluster");
  if (!flag_at(info, "/Swarm/ControlAvailable")) {
    console_.out("This board has joined a cluster that exists, so it applies no bundle.\n");
    return {};
  }
  ES_TRY(const Channel row, bundles::fetch_channel(engine, config::kSiteSeries));
  const bool has_verdict = row.last.is_first() && (row.outcome == BundleOutcome::kFailed ||
                                                   row.outcome == BundleOutcome::kReplaced);
  Status done = row.has_deployed || has_verdict ? Status() : deploy(engine);
  if (done.ok()) done = check_site_address(value_at(info, "/Swarm/FloatingAddr"));
  const NodeId self = NodeId::parse(text_at(info, "/Swarm/NodeID")).value_or(NodeId());
  ES_CHECK(bundles::report_problem(
      engine, row, {self, BundleFault::kPending, done.ok() ? "" : done.error().message}));
  return done;
}

void FirstDeploy::run() {
  for (std::string last_cause;; sleep_for(pause_)) {
    pause_ = kSitePollInterval;
    const Status done = attempt();
    finder_.unmount();
    if (done.ok()) return;
    if (std::exchange(last_cause, done.error().message) != done.error().message)
      console_.error("edgeswarm: " + one_line(last_cause) + "\n");
  }
}

}  // namespace

// The daemon and `provision` report the wrong lines of the file.
Status apply_site_bundle(const Console& console, const std::string& path) {
  config::Settings settings;
  if (!path.empty()) ES_CHECK(config::apply_config_file(path, settings));
  if (settings.site.bundle.empty()) return {};
  FirstDeploy(console, settings).run();
  return config::erase_setting(path, config::kSiteBundleKey);
}

}  // namespace es::client::cli
