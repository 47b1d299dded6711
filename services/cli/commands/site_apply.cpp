// site apply: the first board of a site applies its bundle, once (docs/decisions/0074). The line
// site-bundle says that this is still to do, so the command goes on after any power cut.

#include <algorithm>

#include "core/base/backoff.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/membership/founding.h"
#include "platform/linux/os/cancellation.h"
#include "services/cli/args/settings_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/bundle/installer.h"
#include "services/cli/channel/series_labels.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/progress/wait.h"
#include "services/cli/site/bundle_finder.h"
#include "services/config/config_file.h"
#include "services/json/write.h"

namespace es::cli {

namespace {

constexpr Duration kSitePollInterval = seconds(2);
// After a deploy has failed. Each attempt reads the whole bundle, and loads its images.
constexpr Duration kMinFirstDeployBackoff = seconds(5);
constexpr Duration kMaxFirstDeployBackoff = hours(1);
constexpr size_t kMaxSiteCauseBytes = 400;  // a label is in every snapshot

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
  site::BundleFinder finder_;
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

// The bundle comes first, so that whoever is at the site hears of a missing stick at once.
Status FirstDeploy::deploy(EngineClient& engine) {
  ES_TRY(const auto file, finder_.find());
  if (file.header().manifest.name != config::kSiteSeries)
    return invalid(file.path() + " must be a bundle of the name " + config::kSiteSeries);
  ES_CHECK(check_boards(engine));
  pause_ = backoff_.next();
  return bundle::install(console_, engine, file,
                         {false, false, true, endpoint_, settings_.data_dir});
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
  channel::SeriesLabels labels(engine, config::kSiteSeries);
  ES_CHECK(labels.read());
  if (labels.claim()) return unavailable("a manager is applying a bundle from bundle-url");
  Status done = labels.at("").empty() ? deploy(engine) : Status();
  if (done.ok()) done = check_site_address(value_at(info, "/Swarm/FloatingAddr"));
  std::string report;
  if (!done.ok())
    report = json::print(json::write(schema::BundleReport{
        config::kSiteSeries, schema::BundleFault::kPending,
        shortened(one_line(done.error().message), kMaxSiteCauseBytes), text_at(info, "/Name")}));
  ES_CHECK(labels.read());  // a deploy has changed them
  ES_CHECK(labels.write({{text_at(info, "/Swarm/NodeID"), report}}));
  return done;
}

void FirstDeploy::run() {
  for (std::string last_cause;; sleep_for(pause_)) {
    pause_ = kSitePollInterval;
    const Status done = attempt();
    if (done.ok()) return;
    if (std::exchange(last_cause, done.error().message) != done.error().message)
      console_.err("edgeswarm: " + one_line(last_cause) + "\n");
  }
}

}  // namespace

// The daemon and `provision` report the wrong lines of the file.
Result<int> site_apply(Call& call) {
  std::string path;
  Syntax syntax(call, {"site apply"});
  declare_config(syntax, path);
  if (const auto code = syntax.parse()) return *code;

  config::Settings settings;
  if (!path.empty()) ES_CHECK(config::apply_config_file(path, settings));
  if (settings.site.bundle.empty()) return kExitSuccess;
  FirstDeploy(call.console, settings).run();
  ES_CHECK(config::erase_setting(path, config::kSiteBundleKey));
  return kExitSuccess;
}

}  // namespace es::cli
