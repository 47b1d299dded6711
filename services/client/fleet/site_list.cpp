#include "services/client/fleet/site_list.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/version_order.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/console/document.h"
#include "services/client/fleet/site_report.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::fleet {

namespace {

constexpr size_t kMaxListedFiles = 100'000;
constexpr size_t kUsualHeaderBytes = 8 << 10;

struct ListedSite {
  SiteRow row;
  // What it runs, by channel; empty if there is a SITE.bundle to compare it with.
  std::map<std::string, BundleId> running = {};
};

// Other scripts have wide characters, which would move the columns.
std::string cell_text(std::string_view text, size_t max_bytes) {
  std::string cell = shortened(text, max_bytes);
  std::ranges::replace_if(cell, [](unsigned char c) { return c <= ' ' || c > '~'; }, '?');
  return cell;
}

// If the terminal had to wrap a line, its rest could pass for the row of another site. A table wraps
// only between words, and takes each character for one column.
std::string note_text(std::string_view text) {
  constexpr uint32_t kFirstWideCodePoint = 0x1100;
  const std::string line = one_line(shortened(text, 300));
  std::string narrow;
  for (std::string_view rest = line; !rest.empty();) {
    const CodePoint next = first_code_point(rest);
    narrow += next.value < kFirstWideCodePoint ? rest.substr(0, next.size) : "?";
    rest.remove_prefix(next.size);
  }
  std::vector<std::string> words;
  for (const std::string_view word : split_nonempty(narrow, ' '))
    words.push_back(shortened(word, 72));
  return joined_with(words, " ");
}

void worsen(SiteRow& row, SiteState state, const std::string& cause) {
  if (state >= row.state) return;
  row.state = state;
  row.cause = note_text(cause);
}

// Returns the names without `suffix`. Servers and macOS keep files of their own under hidden names.
Result<std::set<std::string>> names_with_suffix(const std::string& path, std::string_view suffix) {
  ES_TRY(os::FileHandle handle, os::open_file(path, O_RDONLY | O_DIRECTORY));
  os::DirectoryReader directory(std::move(handle));
  if (!directory) return Error{Errc::kIo, "cannot read " + path};
  std::set<std::string> names;
  while (const dirent* const entry = directory.next()) {
    const std::string_view name = entry->d_name;
    if (name.starts_with('.') || !name.ends_with(suffix)) continue;
    names.emplace(name.substr(0, name.size() - suffix.size()));
    if (names.size() > kMaxListedFiles) return over_limit(path + " has more than 100,000 sites");
  }
  if (errno != 0) return Error{Errc::kIo, "cannot read all of " + path};
  return names;
}

// Opening a device may have effects. The flags are for a file that is replaced after the check.
Result<os::FileHandle> open_regular_file(const std::string& path, bool follows_link,
                                         struct stat& status) {
  const int failed = follows_link ? stat(path.c_str(), &status) : lstat(path.c_str(), &status);
  if (failed == 0 && !S_ISREG(status.st_mode)) return invalid("it is not a regular file");
  return os::open_file(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | (follows_link ? 0 : O_NOFOLLOW));
}

// An owner may publish one file for many sites through links.
Result<PublishedBundle> read_published_bundle(const std::string& path) {
  struct stat status{};
  ES_TRY(const os::FileHandle file, open_regular_file(path, true, status));
  ES_TRY(const std::string start, os::read_rest(file.get(), path, kUsualHeaderBytes));
  if (auto parsed = parse_published_bundle(start); parsed.ok()) return parsed;
  ES_TRY(const std::string rest, os::read_rest(file.get(), path, bundle::kMaxHeaderBytes));
  return parse_published_bundle(start + rest);
}

Result<SiteReport> read_report(const std::string& path, const SiteListOptions& options,
                               SiteRow& row) {
  struct stat status{};
  ES_TRY(const os::FileHandle file, open_regular_file(path, false, status));
  const int64_t modified_s = std::clamp<int64_t>(status.st_mtime, 0, INT64_MAX / seconds(1).ns);
  const Duration age = options.now - WallTime{seconds(modified_s).ns};
  if (age.ns < -options.silence_timeout.ns)
    worsen(row, SiteState::kSilent, "the time of its file is in the future");
  else
    row.age = std::max(age, Duration{});
  ES_TRY(const std::string text, os::read_rest(file.get(), path, kMaxReportBytes + 1));
  return parse_report(text);
}

void fill_cells(const SiteReport& report, SiteRow& row) {
  std::vector<std::string> sequences;
  for (const schema::ChannelOverview& channel : report.channels)
    sequences.push_back((report.channels.size() > 1 ? channel.name + "=" : "") +
                        (channel.digest.empty() ? "none" : std::to_string(channel.sequence)));
  row.sequence = cell_text(joined_with(sequences, ","), 64);
  size_t ready_count = 0;
  for (const ReportedNode& node : report.nodes) {
    ready_count += node.state == schema::NodeCondition::kReady ? 1 : 0;
    const std::string version = cell_text(node.version, 32);
    if (version.empty()) continue;
    if (row.version.empty() || is_older_version(version, row.version)) row.version = version;
  }
  row.nodes = std::to_string(ready_count) + "/" + std::to_string(report.nodes.size());
  row.key_list = std::to_string(report.key_list);
}

// The problem of a bundle says why a site is behind, so it comes before the bare outcome.
void judge_report(const SiteReport& report, SiteRow& row) {
  using enum SiteState;
  for (const schema::Problem& problem : report.problems) {
    const bool lacks_update = problem.kind == "bundle-refused" ||
                              problem.kind == "bundle-waiting" ||
                              problem.kind == "bundle-unreachable";
    const bool is_error = problem.severity == schema::Severity::kError;
    worsen(
        row,
        is_error       ? kBroken
        : lacks_update ? kBehind
                       : kWarning,
        problem.object + (problem.name.empty() ? "" : " ") + problem.name + ": " + problem.cause);
  }
  for (const schema::ChannelOverview& channel : report.channels) {
    if (channel.outcome == BundleOutcome::kApplied) continue;
    const std::string cause = channel.outcome == BundleOutcome::kNone
                                  ? "none has been applied"
                                  : "sequence " + std::to_string(channel.last_sequence) + ": " +
                                        std::string(to_string(channel.outcome));
    worsen(row, channel.outcome == BundleOutcome::kFailed ? kBroken : kBehind,
           "bundle " + channel.name + ": " + cause);
  }
  for (const ReportedNode& node : report.nodes) {
    if (node.state == schema::NodeCondition::kDown)
      worsen(row, kWarning, "node " + node.name + " is down");
  }
}

// Returns nothing unless the site has had a problem within a week before its report.
std::string past_problems_text(const SiteReport& report) {
  const auto is_recent = [&](const schema::HistoryEntry& entry) {
    return entry.kind != wire::kCommandKind &&
           entry.ended_at.value_or(report.time).ns / 1'000'000 >=
               report.time.ns / 1'000'000 - hours(7 * 24).ms();
  };
  const auto last = std::ranges::find_if(report.history, is_recent);
  if (last == report.history.end()) return {};
  return note_text("had problems in the last week (" +
                   std::to_string(std::ranges::count_if(report.history, is_recent)) +
                   "), the last: " + last->text());
}

// The digests are compared, because a site with a higher sequence may run the file of a thief.
void compare_with_published(const SiteReport& report, const Result<PublishedBundle>& published,
                            SiteRow& row) {
  if (!published.ok())
    return worsen(row, SiteState::kBehind, row.name + ".bundle: " + published.error().message);
  if (std::ranges::count(report.channels, published->id.digest, &schema::ChannelOverview::digest) ==
      0)
    worsen(row, SiteState::kBehind,
           "it does not run " + row.name + ".bundle, which has sequence " +
               std::to_string(published->id.sequence));
}

ListedSite read_site(const std::string& name, bool has_bundle, const SiteListOptions& options) {
  ListedSite site{{cell_text(name, 64)}};
  SiteRow& row = site.row;
  const auto report = read_report(options.report_directory + "/" + name + ".json", options, row);
  if (!report.ok()) {
    worsen(row, SiteState::kInvalid, report.error().message);
    return site;
  }
  fill_cells(*report, row);
  // A cluster without a name reports its ID.
  if (report->site != name && report->site != report->cluster_id) {
    worsen(row, SiteState::kInvalid,
           "it is the report of another site, and belongs in " + cell_text(report->site, 64) +
               ".json");
    return site;
  }
  judge_report(*report, row);
  row.has_bundle = has_bundle;
  if (has_bundle) {
    compare_with_published(
        *report, read_published_bundle(options.bundle_directory + "/" + name + ".bundle"), row);
  } else {
    for (const schema::ChannelOverview& one : report->channels)
      site.running[shortened(one.name)] = {one.sequence, shortened(one.digest), one.key_list};
  }
  if (row.age && *row.age > options.silence_timeout)
    worsen(row, SiteState::kSilent, row.cause.empty() ? "" : "last report: " + row.cause);
  if (row.state == SiteState::kOk) row.cause = past_problems_text(*report);
  return site;
}

// Only a bundle that two sites run is a measure for others. One site may be a canary, have a file of
// its own, or lie.
void compare_with_each_other(std::vector<ListedSite>& sites) {
  std::set<std::tuple<std::string, std::string, uint64_t, uint64_t>> seen;
  std::map<std::string, BundleId> newest;
  for (const ListedSite& site : sites) {
    for (const auto& [channel, id] : site.running) {
      const bool is_shared = !seen.emplace(channel, id.digest, id.key_list, id.sequence).second;
      if (is_shared && id.is_newer_than(newest[channel])) newest[channel] = id;
    }
  }
  for (ListedSite& site : sites) {
    for (const auto& [channel, id] : site.running) {
      const BundleId& best = newest[channel];
      if (best.empty() || best.sequence == id.sequence || !best.is_newer_than(id)) continue;
      worsen(site.row, SiteState::kBehind,
             "bundle " + channel + ": other sites run sequence " + std::to_string(best.sequence));
    }
  }
}

bool is_listed_before(const SiteRow& a, const SiteRow& b) {
  if (a.state != b.state) return a.state < b.state;
  return natural_less(a.sequence + " " + a.name, b.sequence + " " + b.name);
}

}  // namespace

Result<PublishedBundle> parse_published_bundle(std::string_view start) {
  const auto [text, rest] = cut_at(cut_at(start, '\n').second, '\n');
  const Json manifest = json::parse(text).value_or({});
  PublishedBundle published{text_at(manifest, "/Name"), text_at(manifest, "/Site"), {}};
  if (rest.empty() || published.channel.empty()) return invalid("it is not a bundle");
  ES_CHECK(json::read(value_at(manifest, "/Sequence"), published.id.sequence));
  published.id.digest = layers::digest_of(start.substr(0, start.size() - rest.size()));
  return published;
}

Result<std::vector<SiteRow>> list_sites(const SiteListOptions& options) {
  ES_TRY(const auto reported, names_with_suffix(options.report_directory, ".json"));
  ES_TRY(const auto published, names_with_suffix(options.bundle_directory, ".bundle"));
  std::vector<ListedSite> sites;
  for (const std::string& name : reported)
    sites.push_back(read_site(name, published.contains(name), options));
  compare_with_each_other(sites);
  std::vector<SiteRow> rows;
  for (ListedSite& site : sites) rows.push_back(std::move(site.row));
  for (const std::string& name : published) {
    if (reported.contains(name)) continue;
    const auto file = read_published_bundle(options.bundle_directory + "/" + name + ".bundle");
    if (file.ok() && file->site == name)
      rows.push_back({cell_text(name, 64), SiteState::kSilent, "it has not reported yet"});
  }
  std::ranges::sort(rows, is_listed_before);
  return rows;
}

}  // namespace es::client::fleet
