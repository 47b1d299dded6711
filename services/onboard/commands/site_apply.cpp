#include "services/onboard/commands/site_apply.h"

#include <algorithm>

#include "core/base/backoff.h"
#include "core/base/printable.h"
#include "platform/linux/os/file.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"
#include "services/onboard/updater/updater.h"
#include "services/onboard/updater/usb_stick.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {
namespace {

// Looks for the bundle of a site beside edgeswarm.conf, and then on USB sticks. They stay mounted for
// as long as this object exists.
class CardSource final : public channel::BundleSource {
 public:
  // Both must outlive this object.
  CardSource(const config::Settings& settings, const bundle::Trust& trust)
      : settings_(settings), trust_(trust) {
    // On the card image, /etc/edgeswarm.conf is a link into the boot partition.
    const std::string config = os::resolved_path(settings.config_file);
    use(config.substr(0, config.rfind('/') + 1) + settings.site.bundle);
  }

  updater::SourceKind kind() const override { return updater::SourceKind::kFile; }
  std::string title() const override { return file_->title(); }
  Result<bundle::Header> header() const override { return file_->header(); }
  Result<bundle::Header> unverified_header() const override { return file_->unverified_header(); }
  Status prepare() override { return file_->prepare(); }
  Result<bundle::BundleFile> download() override { return file_->download(); }
  void discard() const override {}

  Result<std::string> check() override {
    const std::string& name = settings_.site.bundle;
    if (!header().ok()) {
      ES_TRY(sticks_, channel::UsbStick::find(name, settings_.run_dir));
    }
    for (const auto& stick : sticks_) {
      use(stick->path_of(name));
      if (header().ok()) break;
    }
    const Result<std::string> start = file_->check();
    if (start.ok() || start.error().code != Errc::kNotFound) return start;
    return not_found(name + " is not on the card; plug in a USB stick that has it");
  }

 private:
  void use(const std::string& path) { file_ = channel::source_at_path(kind(), path, trust_); }

  const config::Settings& settings_;
  const bundle::Trust& trust_;
  std::vector<std::unique_ptr<channel::UsbStick>> sticks_;
  std::unique_ptr<channel::BundleSource> file_;
};

constexpr Duration kSitePollInterval = seconds(2);
// After a deploy has failed. Each attempt reads the whole bundle, and loads its images.
constexpr Duration kMinFirstDeployBackoff = seconds(5);
constexpr Duration kMaxFirstDeployBackoff = hours(1);

// Only `swarm update` can refuse such an address, because the laptop did not see the site's network.
Status check_site_address(const Json& floating) {
  if (floating.is_null() || flag_at(floating, "/OnLAN")) return {};
  return invalid("it is not in the network of the floating address " + text_at(floating, "/Addr") +
                 "; choose another one with `edgeswarm swarm update --floating-addr`");
}

// Repeats the run of the updater until it succeeds.
class FirstDeploy {
 public:
  FirstDeploy(const Console& console, const config::Settings& settings)
      : console_(console),
        options_{settings, config::socket_in(settings.run_dir), true,
                 updater::Trigger::kFirstBoot} {}

  void run();

 private:
  Status attempt();
  Result<updater::NewSite> look_at_site(EngineClient& engine);

  const Console& console_;
  channel::UpdaterOptions options_;
  std::optional<Instant> wait_end_;  // for the last boards
  Backoff backoff_{kMinFirstDeployBackoff, kMaxFirstDeployBackoff};
  Duration pause_;  // until the next attempt
};

Result<updater::NewSite> FirstDeploy::look_at_site(EngineClient& engine) {
  const config::SiteSettings& settings = options_.settings.site;
  updater::NewSite site{settings.boards.size(), settings.boards};
  ES_CHECK(engine.for_each("/nodes", [&site](const Json& node) {
    if (text_at(node, "/Status/State") == "ready")
      std::erase(site.missing_boards, text_at(node, "/Description/Hostname"));
    return Status();
  }));
  if (!wait_end_) wait_end_ = os::steady_now() + settings.wait_timeout;
  site.has_waited = os::steady_now() >= *wait_end_;
  ES_TRY(const Json info, engine.get("/info"));
  site.floating_address = check_site_address(value_at(info, "/Swarm/FloatingAddr"));
  return site;
}

// The sticks are unmounted after each attempt, because the timer does not look at one that is mounted,
// and it may have a later bundle.
Status FirstDeploy::attempt() {
  EngineClient engine(options_.endpoint);
  ES_TRY(const Json info, engine.get("/info"));
  if (text_at(info, "/Swarm/LocalNodeState") != "active")
    return unavailable("waiting for the cluster");
  const auto node = channel::ThisNode::read(engine, options_);
  if (node.is_manager()) {
    ES_TRY(options_.site, look_at_site(engine));
  }
  channel::Updater host({console_, engine, options_, node}, config::kSiteSeries, {}, "");
  host.add_source([this](const bundle::Trust& trust) {
    return std::make_unique<CardSource>(options_.settings, trust);
  });
  const Status done = *host.run();
  if (host.has_begun()) pause_ = backoff_.next();
  return done;
}

void FirstDeploy::run() {
  for (std::string last_cause;; sleep_for(pause_)) {
    pause_ = kSitePollInterval;
    const Status done = attempt();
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
