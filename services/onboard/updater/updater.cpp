#include "services/onboard/updater/updater.h"

#include <algorithm>

#include "core/updater/next_step.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/least_version.h"
#include "services/client/bundles/own_site.h"
#include "services/client/progress/wait.h"
#include "services/onboard/updater/stored_channels.h"
#include "services/onboard/updater/versions.h"
#include "services/shared/upgrade/board_trust.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {

namespace {

constexpr size_t kMaxNotesBytes = 16 * bundle::kMaxHeaderBytes;
// A read without a leader takes seconds, and most steps that follow it take none.
constexpr Duration kLeaderRetryDelay = seconds(2);

struct NotesFile {
  updater::Notes notes = {};
  std::map<std::string, UrlCache> caches = {};

  static constexpr auto kFields =
      field_list(field(1, "Notes", &NotesFile::notes), field(2, "Caches", &NotesFile::caches));
};

}  // namespace

Updater::Updater(UpdaterContext context, std::string name, std::vector<std::string> card_urls,
                 std::string notes_path)
    : context_(context),
      name_(std::move(name)),
      card_urls_(std::move(card_urls)),
      notes_path_(std::move(notes_path)),
      saved_notes_(os::read_file(notes_path_, kMaxNotesBytes).value_or("")) {
  NotesFile file = wire::decode<NotesFile>(saved_notes_).value_or({});
  memory_.notes = std::move(file.notes);
  caches_ = std::move(file.caches);
  // A person may have repaired the server without a change of the file.
  for (auto& [id, cache] : caches_) cache.is_damaged &= context_.options.is_timer();
}

void Updater::add_source(const MakeSource& make) {
  std::unique_ptr<BundleSource> source = make(trust_);
  updater::Source facts{"file " + std::to_string(files_.size()), source->kind()};
  // A file is opened only after its key list was taken.
  files_.push_back({std::move(source), std::move(facts), true});
}

Updater::Place* Updater::server(const std::string& url) {
  if (const auto known = servers_.find(url); known != servers_.end()) return &known->second;
  const Result<registry::Url> parsed = registry::Url::parse(url);
  if (!parsed.ok()) return nullptr;
  const std::string id = layers::digest_of(url);
  Place& added = servers_[url];
  added.source = source_at_url(*parsed, context_.options.settings.registries, trust_, caches_[id],
                               context_.node.data_dir + "/bundles/" + name_ + ".download");
  added.facts = {id, updater::SourceKind::kServer, url, parsed->origin()};
  return &added;
}

Updater::Place& Updater::place(const std::string& id) {
  for (auto& [url, one] : servers_) {
    if (one.facts.id == id) return one;
  }
  return *std::ranges::find(files_, id, [](const Place& one) { return one.facts.id; });
}

// The bundle of the cards is older than any other, whatever its sequence.
BundleId Updater::id_of(const bundle::Header& header) const {
  BundleId id = upgrade::bundle_id(header);
  if (context_.options.trigger == updater::Trigger::kFirstBoot) id.sequence = kFirstBundleSequence;
  return id;
}

Result<updater::Bundle> Updater::verified_bundle(const BundleSource& source) const {
  using enum bundle::PartKind;
  ES_TRY(const bundle::Header header, source.header());
  const bundle::Manifest& manifest = header.manifest;
  if (manifest.name != name_)
    return invalid(source.title() + " is a bundle of the name \"" + manifest.name + "\", not \"" +
                   name_ +
                   "\"; if it is the right one, give its name with --name or in bundle-url");
  ES_CHECK(bundles::check_own_site(context_.engine, context_.options.settings.site_name, manifest,
                                   source.title()));
  return updater::Bundle{.id = id_of(header),
                         .urls = manifest.urls,
                         .window = manifest.window,
                         .removes_nodes = !manifest.removed_nodes.empty(),
                         .has_program = manifest.has(kProgram),
                         .has_system = manifest.has(kSystem),
                         .has_images = manifest.has(kImages) || manifest.has(kFiles),
                         .has_stacks = manifest.has(kStack),
                         .has_alerts = manifest.has(kAlerts),
                         .has_backup_schedule = manifest.has(kBackup),
                         .has_repairs = !manifest.repairs.empty(),
                         .is_delta = manifest.is_delta(),
                         .has_only_upgrade = upgrade::has_only_upgrade(header),
                         .upgrade_contents = upgrade_contents(header),
                         .understood = bundles::check_own_version(header)};
}

// A signature takes a small board a tenth of a second, so it is verified again only after a change.
const updater::Source& Updater::facts_of(Place& place) {
  if (std::exchange(place.is_known, true)) return place.facts;
  place.facts.title = place.source->title();
  place.facts.bundle = verified_bundle(*place.source);
  place.facts.unverified.reset();
  if (place.facts.bundle.ok())
    place.facts.unverified = place.facts.bundle->id;
  else if (const auto header = place.source->unverified_header(); header.ok())
    place.facts.unverified = id_of(*header);
  return place.facts;
}

// A dry run must not depend on a leader.
Result<std::vector<Channel>> Updater::read_channels() {
  if (!context_.node.is_manager() || context_.options.trigger == updater::Trigger::kDryRun)
    return stored_rows(context_.node.data_dir);
  if (!leader_error_.ok() && os::steady_now() < leader_error_at_ + kLeaderRetryDelay)
    return leader_error_.error();
  Result<std::vector<Channel>> rows = bundles::fetch_channels(context_.engine);
  leader_error_ = rows.ok() ? Status() : rows.error();
  leader_error_at_ = os::steady_now();
  return rows;
}

updater::Facts Updater::look() {
  const UpdaterOptions& options = context_.options;
  const ThisNode& node = context_.node;
  const uint64_t known_list = trust_.key_list.version;
  trust_ = upgrade::read_trust(options.settings, node.data_dir);
  updater::Facts facts{
      .name = name_,
      .trigger = options.trigger,
      .reapplies = options.reapplies,
      .is_local = options.is_local,
      .is_url_given = options.is_url_given,
      .standing = node.standing,
      .daemon = node.daemon,
      .is_on_trial = !node.daemon.ok() && upgrade::ProgramFiles(node.data_dir).is_supervised(),
      .self = node.id,
      .now = context_.console.now(),
      .card_urls = card_urls_,
      .card_window = options.settings.bundle_window,
      .channels = read_channels(),
      .node_record = upgrade::read_series_record(node.data_dir, name_).value_or({}),
      .key_list = trust_.key_list.version,
      .site = options.site};
  if (!options.config_error.empty()) facts.card_window = invalid(options.config_error);
  for (Place& file : files_) facts.sources.push_back(facts_of(file));
  if (has_files() && files_.front().facts.kind == updater::SourceKind::kFile) return facts;
  const bool has_row = facts.channels.ok() && !options.is_url_given;
  const ChannelSettings settings =
      has_row ? channel_named(*facts.channels, name_).settings : ChannelSettings();
  for (auto& [url, one] : servers_) one.is_known &= known_list == facts.key_list;
  for (const std::string& url : updater::all_urls(settings, card_urls_)) {
    if (Place* const one = server(url)) facts.sources.push_back(facts_of(*one));
  }
  return facts;
}

Status Updater::ask(Place& place) {
  place.is_known = false;
  ES_TRY(const std::string start, place.source->check());
  if (context_.options.trigger != updater::Trigger::kDryRun)
    ES_CHECK(bundles::update_trust(context_.engine, context_.options.settings, start));
  return {};
}

updater::Outcome Updater::install(const updater::Install& step) {
  Place& from = place(step.source);
  if (!installer_ || &installer_->source() != from.source.get()) {
    installer_.reset();  // It may have the lock of the node.
    const Result<bundle::Header> header = from.source->header();
    if (!header.ok()) return updater::Outcome::of(header.error());
    installer_ = std::make_unique<Installer>(context_, *from.source, *header, id_of(*header));
  }
  updater::Outcome outcome = installer_->run(step);
  // The step may have found that the file is damaged.
  from.is_known &= outcome.ok();
  return outcome;
}

updater::Outcome Updater::run_step(const updater::Step& step) {
  using updater::Outcome;
  if (const auto* const one = std::get_if<updater::Ask>(&step))
    return Outcome::of(ask(place(one->source)));
  if (const auto* const one = std::get_if<updater::Install>(&step)) return install(*one);
  if (const auto* const one = std::get_if<updater::ChangeChannel>(&step))
    return Outcome::of(bundles::update_channel(context_.engine, one->command));
  if (const auto* const one = std::get_if<updater::Pause>(&step)) sleep_for(one->duration);
  if (std::holds_alternative<updater::Discard>(step) && !servers_.empty())
    servers_.begin()->second.source->discard();  // All of them have the same download.
  return {};
}

Status Updater::save_notes() {
  if (notes_path_.empty()) return {};
  NotesFile file{memory_.notes};
  for (const auto& [id, cache] : caches_) {
    if (file.notes.sources.contains(id)) file.caches[id] = cache;
  }
  const std::string bytes = wire::encode(file);
  if (bytes == saved_notes_) return {};
  ES_CHECK(os::write_file_atomically(notes_path_, bytes, 0600));
  saved_notes_ = bytes;
  return {};
}

std::optional<Status> Updater::run() {
  for (;;) {
    const updater::Facts facts = look();
    const updater::Decision next = updater::next_step(facts, memory_);
    // A full run directory must not keep an update from the site, so it counts only at the end.
    const Status saved = save_notes();
    if (!next.warnings.empty()) context_.console.warn(next.warnings);
    if (!next.output.empty()) context_.console.out(next.output);
    if (const auto* const done = std::get_if<updater::Done>(&next.step)) {
      // The next channel needs the lock of the node.
      if (installer_) installer_->unlock_node();
      return done->status.ok() ? saved : done->status;
    }
    memory_.note(facts, next.step, run_step(next.step));
    if (std::holds_alternative<updater::Lock>(next.step)) return std::nullopt;
  }
}

std::vector<std::string> Updater::failing_card_hosts() const {
  std::vector<std::string> hosts;
  for (const std::string& url : card_urls_) {
    const auto notes = memory_.notes.sources.find(layers::digest_of(url));
    if (notes != memory_.notes.sources.end() && notes->second.has_failed)
      hosts.push_back(registry::Url::parse(url).value_or({}).host);
  }
  return hosts;
}

}  // namespace es::client::channel
