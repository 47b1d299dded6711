#include "services/onboard/updater/channels.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <list>

#include "core/base/printable.h"
#include "core/base/redaction.h"
#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/own_site.h"
#include "services/client/console/document.h"
#include "services/client/console/exit_code.h"
#include "services/client/fleet/site_report.h"
#include "services/onboard/updater/report_upload.h"
#include "services/onboard/updater/site_sticks.h"
#include "services/onboard/updater/stored_channels.h"
#include "services/onboard/updater/updater.h"

namespace es::client::channel {
namespace {

// One run for all channels of the board.
class ChannelRun {
 public:
  // Both must outlive this object.
  ChannelRun(const Console& console, const UpdaterOptions& options)
      : console_(console), options_(options) {}

  Result<int> run();

 private:
  struct OpenChannel {
    std::string name;
    bool has_urls = false;
    std::unique_ptr<Updater> updater = {};
    bool has_ended = false;
  };

  bool is_dry_run() const { return options_.trigger == updater::Trigger::kDryRun; }
  bool is_wanted(const std::string& name) const {
    return options_.name.empty() || name == options_.name;
  }
  OpenChannel& open(const std::string& name);
  void open_channels();
  Status add_sticks();
  void advance(OpenChannel& channel);
  void note(const std::string& subject, const Status& status);
  Status record_failing_hosts() const;
  Result<int> run_with_lock();

  const Console& console_;
  const UpdaterOptions& options_;
  EngineClient engine_{options_.endpoint};
  const ThisNode node_ = ThisNode::read(engine_, options_);
  const std::string run_dir_ = fleet::run_directory(options_.endpoint, options_.settings);
  const std::string directory_ = run_dir_ + "/channels";
  const bool wants_sticks_ = options_.settings.allows_usb_bundles && !options_.is_local &&
                             !options_.is_url_given && !is_dry_run();
  const bool takes_sticks_ = wants_sticks_ && node_.is_manager();
  SiteSticks sticks_{engine_, options_, run_dir_};
  Labels errors_;                    // by channel
  std::list<OpenChannel> channels_;  // Those of the cards come first.
  int exit_code_ = kExitSuccess;
};

ChannelRun::OpenChannel& ChannelRun::open(const std::string& name) {
  const auto known = std::ranges::find(channels_, name, &OpenChannel::name);
  if (known != channels_.end()) return *known;
  const auto urls = options_.settings.bundle_urls.find(name);
  const bool is_of_cards = urls != options_.settings.bundle_urls.end();
  return channels_.emplace_back(
      OpenChannel{name, is_of_cards,
                  std::make_unique<Updater>(
                      UpdaterContext{console_, engine_, options_, node_}, name,
                      is_of_cards ? urls->second : std::vector<std::string>(),
                      is_dry_run() || options_.is_url_given ? "" : directory_ + "/" + name)});
}

void ChannelRun::open_channels() {
  for (const auto& [name, urls] : options_.settings.bundle_urls) {
    if (is_wanted(name)) open(name);
  }
  if (options_.is_url_given) return;
  // Without a leader, each channel fails with a message of its own.
  for (const Channel& row : node_.is_manager() && !is_dry_run()
                                ? bundles::fetch_channels(engine_).value_or({})
                                : stored_rows(node_.data_dir)) {
    const bool has_urls = !row.settings.urls_to_ask({}).empty();
    // The timer withdraws the claim and the problem of a stick that has been pulled.
    if (is_wanted(row.name) && (has_urls || (options_.is_timer() && takes_sticks_)))
      open(row.name).has_urls |= has_urls;
  }
}

Status ChannelRun::add_sticks() {
  // Only a channel with a server can tell that a stick is merely out of date.
  auto first = std::ranges::find_if(channels_, &OpenChannel::has_urls);
  if (first == channels_.end()) first = channels_.begin();
  const std::string usual = channels_.empty() ? config::kSiteSeries : first->name;
  ES_TRY(const auto paths, sticks_.find(options_.name.empty() ? usual : options_.name));
  for (const auto& [name, path] : paths) {
    if (!is_wanted(name)) continue;
    const bool is_new = std::ranges::count(channels_, name, &OpenChannel::name) == 0;
    OpenChannel& channel = open(name);
    if (is_new) advance(channel);  // It comes to the lock, which this run has.
    channel.updater->add_source([&file = path](const bundle::Trust& trust) {
      return source_at_path(updater::SourceKind::kStick, file, trust);
    });
  }
  return {};
}

void ChannelRun::note(const std::string& subject, const Status& status) {
  if (status.ok()) return;
  console_.error("edgeswarm: " + one_line(subject + status.error().message) + "\n");
  exit_code_ = exit_code_of(status.error());
}

void ChannelRun::advance(OpenChannel& channel) {
  if (channel.has_ended || exit_code_ == kExitInterrupted) return;
  const std::optional<Status> end = channel.updater->run();
  channel.has_ended = end.has_value();
  if (end) note("bundle " + channel.name + ": ", *end);
  if (end && !end->ok())
    errors_[channel.name] = without_url_secrets(redacted(end->error().message));
}

Status ChannelRun::record_failing_hosts() const {
  std::string lines;
  for (const OpenChannel& channel : channels_) {
    for (const std::string& host : channel.updater->failing_card_hosts()) lines += host + "\n";
  }
  const std::string path = config::failing_hosts_in(run_dir_);
  return lines.empty() ? os::remove_file(path) : os::write_file_atomically(path, lines, 0644);
}

Result<int> ChannelRun::run_with_lock() {
  ES_TRY(const os::FileHandle lock, lock_channels(run_dir_));
  if (takes_sticks_) note("", add_sticks());
  if (channels_.empty() && !options_.is_timer()) {
    if (sticks_.empty())
      return unavailable("no USB stick has " +
                         bundles::OwnSite::read(engine_, options_.settings.site_name).name +
                         ".bundle; plug one in, and do not mount it");
    note("", unavailable("the USB stick has only the cards' first bundle, or one of another name; "
                         "copy a later one to it"));
  }
  // A channel can last until the run is ended. One that only a bundle has set up may be a thief's, and
  // a stick may bring the list that revokes it.
  for (const bool has_stick : {true, false}) {
    for (OpenChannel& channel : channels_) {
      if (channel.updater->has_files() == has_stick) advance(channel);
    }
  }
  if (exit_code_ == kExitInterrupted || !node_.is_manager()) return exit_code_;
  const auto rows = bundles::fetch_channels(engine_);
  if (const auto cluster = rows.ok() ? engine_.get("/swarm") : rows.error(); cluster.ok()) {
    const bool has_autolock = flag_at(*cluster, "/Spec/EncryptionConfig/AutoLockManagers");
    note("", store_channels(node_.data_dir, *rows, has_autolock ? run_dir_ : ""));
  }
  if (!options_.is_url_given) note("", record_failing_hosts());
  note("", sticks_.write_reports(console_, errors_));
  return exit_code_;
}

Result<int> ChannelRun::run() {
  if (wants_sticks_ && node_.standing == updater::Standing::kWorker) {
    ES_TRY(const os::FileHandle lock, lock_channels(run_dir_));
    note("", sticks_.pass_to_manager(console_));
    if (!sticks_.empty()) return exit_code_;
  }
  open_channels();
  if (channels_.empty() && !takes_sticks_) return not_found("this node has no channel");
  if (!is_dry_run()) {
    ES_CHECK(os::make_directories(run_dir_, 0755));
    ES_CHECK(os::make_directories(directory_, 0700));
  }
  for (OpenChannel& channel : channels_) advance(channel);
  if (!takes_sticks_ && std::ranges::all_of(channels_, &OpenChannel::has_ended)) return exit_code_;
  return run_with_lock();
}

Result<int> check_channels(const Console& console, const UpdaterOptions& options) {
  return ChannelRun(console, options).run();
}

// systemd does not start a unit again that still runs, so a stick that is plugged in during a check
// would have to wait for the timer.
Result<int> check_until_no_stick_is_new(const Console& console, const UpdaterOptions& options) {
  constexpr int kMaxChecksInOneRun = 4;
  for (int count = 1;; ++count) {
    const std::set<std::string> before = UsbStick::insertions();
    Result<int> code = check_channels(console, options);
    if (!options.settings.allows_usb_bundles || count == kMaxChecksInOneRun) return code;
    if (code.ok() && *code == kExitInterrupted) return code;
    if (std::ranges::includes(before, UsbStick::insertions())) return code;
  }
}

}  // namespace

// A claim names only the node, so a second process here would take it for its own.
Result<os::FileHandle> lock_channels(const std::string& run_dir) {
  ES_CHECK(os::make_directories(run_dir + "/channels", 0700));
  ES_TRY(os::FileHandle lock, os::open_file(run_dir + "/channels", O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return unavailable(
      "this node is fetching a bundle already; see `journalctl -u edgeswarm-update`");
}

Result<int> apply_channels(const Console& console, const UpdaterOptions& options) {
  if (!options.is_timer()) return check_channels(console, options);
  const std::string run_dir = fleet::run_directory(options.endpoint, options.settings);
  // The second upload meets the same fault, and a report must never keep an update from a site.
  (void)upload_report(options, run_dir, UploadTime::kBeforeChannels);
  Result<int> code = check_until_no_stick_is_new(console, options);
  if (code.ok() && *code == kExitInterrupted) return code;
  const Status sent = upload_report(options, run_dir, UploadTime::kAfterChannels);
  if (sent.ok() || (!code.ok() && code.error().code != Errc::kNotFound)) return code;
  console.error("edgeswarm: " + one_line(sent.error().message) + "\n");
  return kExitFailure;
}

}  // namespace es::client::channel
