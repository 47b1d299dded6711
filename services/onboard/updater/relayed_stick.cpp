#include "services/onboard/updater/relayed_stick.h"

#include <fcntl.h>

#include <algorithm>
#include <csignal>
#include <set>

#include "core/base/redaction.h"
#include "core/base/utf8.h"
#include "core/wire/codec.h"
#include "core/wire/stick_stream.h"
#include "core/wire/task_stream.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/message_socket.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/write_pacer.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/console/exit_code.h"
#include "services/client/fleet/stick_text.h"
#include "services/onboard/updater/channels.h"
#include "services/onboard/updater/updater.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {

namespace {

constexpr Duration kWorkerTimeout = minutes(1);
constexpr const char* kStickTitle = "the file on the USB stick";

// Copies each part to the manager's disk when it is first needed.
class WorkerFiles final : public bundle::PartFetcher {
 public:
  WorkerFiles(const os::MessageSocket& worker, std::vector<bundle::Part> parts,
              std::string directory)
      : worker_(worker), parts_(std::move(parts)), directory_(std::move(directory)) {}
  ~WorkerFiles() override { static_cast<void>(os::remove_tree(directory_).ok()); }

  const std::string& directory() const override { return directory_; }
  Status fetch_blocks(const bundle::Part& part, uint64_t offset,
                      std::vector<layers::Block>) override {
    return fetch_part(part, offset);
  }
  Status fetch_part(const bundle::Part& part, uint64_t) override {
    if (fetched_.contains(part.digest)) return {};
    ES_TRY(const std::string name, bundle::part_file_name(part));
    // A run that was killed has left its files.
    if (fetched_.empty() && os::exists(directory_)) ES_CHECK(os::remove_tree(directory_));
    ES_CHECK(os::make_directories(directory_, 0700));
    ES_CHECK(part.kind == bundle::PartKind::kImages || part.kind == bundle::PartKind::kSystem
                 ? os::check_room(os::disk_space(directory_), part.size_bytes, 1)
                 : check_space_in_reserve(directory_, part.size_bytes));
    ES_CHECK(os::remove_file(directory_ + "/" + name));
    ES_TRY(const os::FileHandle file, os::create_file(directory_ + "/" + name, {}, 0600));
    ES_CHECK(receive(part, file.get()));
    fetched_.insert(part.digest);
    return {};
  }

 private:
  Status receive(const bundle::Part& part, int file) const {
    const auto index = static_cast<uint32_t>(std::ranges::find(parts_, part) - parts_.begin());
    ES_CHECK(worker_.send(wire::encode(wire::StickRequest{index})));
    os::WritePacer pacer;
    crypto::Sha256 hash;
    Status written;
    for (uint64_t size_bytes = 0; size_bytes <= part.size_bytes;) {
      const Result<std::string> chunk = worker_.receive();
      // The worker's own error is about its stick, so another attempt would not help.
      if (!chunk.ok())
        return chunk.error().code == Errc::kConflict ? corrupt(chunk.error().message)
                                                     : chunk.error();
      if (chunk->empty()) break;
      size_bytes += chunk->size();
      hash.add(*chunk);
      if (written.ok()) written = pacer.write(file, *chunk);
    }
    if ("sha256:" + crypto::to_hex(hash.finish()) == part.digest) return written;
    return corrupt(std::string(kStickTitle) + " is damaged or was changed: " + part.name +
                   " does not match its digest");
  }

  const os::MessageSocket& worker_;
  const std::vector<bundle::Part> parts_;
  const std::string directory_;
  std::set<std::string> fetched_;
};

class WorkerSource final : public BundleSource {
 public:
  WorkerSource(const os::MessageSocket& worker, std::string start, const bundle::Trust& trust,
               std::string directory)
      : worker_(worker),
        start_(std::move(start)),
        trust_(trust),
        directory_(std::move(directory)) {}

  updater::SourceKind kind() const override { return updater::SourceKind::kStick; }
  std::string title() const override { return kStickTitle; }
  Result<std::string> check() override { return start_; }
  Result<bundle::Header> header() const override {
    auto parsed = bundle::parse_header(start_, &trust_);
    return parsed.ok() ? parsed : prefixed(title() + " ", parsed.error());
  }
  Result<bundle::Header> unverified_header() const override { return bundle::parse_header(start_); }
  Status prepare() override { return {}; }
  Result<bundle::BundleFile> download() override {
    ES_TRY(bundle::Header verified, header());
    const auto files = std::make_shared<WorkerFiles>(worker_, verified.manifest.parts, directory_);
    return bundle::BundleFile(title(), std::move(verified), start_, files);
  }
  void discard() const override {}

 private:
  const os::MessageSocket& worker_;
  const std::string start_;
  const bundle::Trust& trust_;
  const std::string directory_;
};

// A worker that once saw a good stick must not read the site's reports for ever. A newer list of keys
// begins the sequence anew.
bool is_current(const fleet::SiteReport& report, const std::string& channel, const BundleId& id) {
  const auto row = std::ranges::find(report.channels, channel, &schema::ChannelOverview::name);
  return id.key_list >= report.key_list &&
         (row == report.channels.end() || id.key_list > row->key_list ||
          id.sequence >= row->last_sequence);
}

// Applies the bundle as one from a stick in this board. Returns why that has failed.
Status apply_from_worker(const os::MessageSocket& worker, const std::string& start,
                         const std::string& channel, EngineClient& engine,
                         const UpdaterOptions& options, bool& should_retry) {
  const Console console{[](std::string_view) {}, [](std::string_view) {}, system_console().now};
  const ThisNode node = ThisNode::read(engine, options);
  const auto urls = options.settings.bundle_urls.find(channel);
  const std::string run_dir = fleet::run_directory(options.endpoint, options.settings);
  const Result<os::FileHandle> lock = lock_channels(run_dir);
  should_retry = !lock.ok();
  if (should_retry) return lock.error();
  Updater host(
      {console, engine, options, node}, channel,
      urls == options.settings.bundle_urls.end() ? std::vector<std::string>() : urls->second,
      run_dir + "/channels/" + channel);
  // The first run ends at the lock, after which the sticks are among the sources.
  if (const std::optional<Status> end = host.run()) return *end;
  host.add_source([&](const bundle::Trust& trust) {
    return std::make_unique<WorkerSource>(worker, start, trust,
                                          node.data_dir + "/bundles/stick.parts");
  });
  return *host.run();
}

// Nothing but the header is read, and no lock is taken, before the signature and the site are right.
Result<wire::StickRequest> answer_worker(const os::MessageSocket& worker,
                                         const UpdaterOptions& options) {
  EngineClient engine(options.endpoint);
  ES_CHECK(worker.send(bundles::OwnSite::read(engine, options.settings.site_name).name));
  ES_TRY(const std::string start, worker.receive());
  ES_TRY(const bundle::Trust trust, bundles::update_trust(engine, options.settings, start));
  ES_TRY(const bundle::Header header, WorkerSource(worker, start, trust, "").header());
  const std::string& channel = header.manifest.name;
  const BundleId id = upgrade::bundle_id(header);
  ES_CHECK(
      bundles::check_own_site(engine, options.settings.site_name, header.manifest, kStickTitle));
  ES_TRY(fleet::SiteReport report, fleet::fetch_report(options.endpoint, options.settings));
  if (!is_current(report, channel, id))
    return precondition("the site has a newer bundle than " + std::string(kStickTitle));
  wire::StickRequest answer;
  const bool is_of_cards = channel == config::kSiteSeries && id.is_first();
  const Status applied =
      is_of_cards ? Status()
                  : apply_from_worker(worker, start, channel, engine, options, answer.should_retry);
  if (!applied.ok())
    answer.error =
        shortened(without_url_secrets(redacted(applied.error().message)), kMaxChannelCauseBytes);
  ES_TRY(report, fleet::fetch_report(options.endpoint, options.settings));
  answer.report = fleet::report_text(report);
  answer.text =
      shortened(fleet::stick_text(report, channel, id, answer.error), fleet::kMaxReportBytes / 2);
  answer.digest = fleet::report_digest(std::move(report));
  return answer;
}

}  // namespace

int serve_stick_of_worker(const std::string& endpoint, const std::string& config_path) {
  std::signal(SIGPIPE, SIG_IGN);
  UpdaterOptions options{.settings = {}, .endpoint = endpoint, .trigger = updater::Trigger::kTimer};
  const os::MessageSocket worker({wire::kStickFd, kWorkerTimeout, nullptr});
  const Status read = read_timer_settings(config_path, options);
  const Result<wire::StickRequest> answer =
      read.ok() ? answer_worker(worker, options) : read.error();
  const wire::StickRequest last =
      answer.ok() ? *answer : wire::StickRequest{.error = answer.error().message};
  return worker.send(wire::encode(last)).ok() ? kExitSuccess : kExitFailure;
}

}  // namespace es::client::channel
