#include "services/daemon/member/readings_collector.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/utf8.h"
#include "core/model/volume.h"
#include "core/wire/codec.h"

namespace es::daemon {

namespace {

void keep_between(std::optional<int64_t>& value, int64_t least, int64_t most = INT64_MAX) {
  if (value && (*value < least || *value > most)) value.reset();
}

// Another node may send anything. Afterwards, no difference of two values overflows, and no part is
// larger than its whole.
wire::NodeReadings without_impossible_values(wire::NodeReadings readings) {
  BoardReadings& board = readings.board;
  keep_between(board.temperature_millicelsius, -100'000, 200'000);
  for (int64_t* value : {&board.cpu_hz, &board.cpu_max_hz, &board.card_written_bytes})
    *value = std::max<int64_t>(*value, 0);
  for (const auto& [part, whole] :
       {std::pair(&readings.cpu_busy_ns, &readings.cpu_total_ns),
        std::pair(&readings.memory_available_bytes, &readings.memory_total_bytes),
        std::pair(&readings.disk_available_bytes, &readings.disk_total_bytes)}) {
    keep_between(*whole, 1);
    keep_between(*part, 0, whole->value_or(-1));
  }
  keep_between(readings.uptime_ns, 0);
  readings.error = shortened(readings.error, wire::kMaxReadingsErrorBytes);
  readings.time.ns = std::clamp<int64_t>(readings.time.ns, 0, INT64_MAX / 2);
  readings.kept_address = shortened(readings.kept_address, wire::kMaxReadingsErrorBytes);
  readings.settings_errors.resize(
      std::min(readings.settings_errors.size(), wire::kMaxSettingsErrors));
  for (std::string& text : readings.settings_errors)
    text = shortened(text, wire::kMaxReadingsErrorBytes);
  readings.report_error = shortened(readings.report_error, wire::kMaxReadingsErrorBytes);
  // `status` shows this path in a command, so a node must not be able to name another directory.
  const std::string& kept = readings.superseded_state;
  const auto is_plain = [](char c) {
    return is_alphanumeric(c) || c == '/' || c == '-' || c == '_' || c == '.';
  };
  if (!kept.empty() &&
      (!kept.ends_with("/before-restore") || kept.size() > wire::kMaxReadingsErrorBytes ||
       !std::ranges::all_of(kept, is_plain)))
    readings.superseded_state = "DATA-DIR/before-restore";
  readings.clock.error = shortened(readings.clock.error, wire::kMaxReadingsErrorBytes);
  readings.tasks.resize(std::min(readings.tasks.size(), wire::kMaxTaskReadings));
  for (wire::TaskReadings& task : readings.tasks) {
    keep_between(task.cpu_ns, 0);
    keep_between(task.memory_bytes, 0);
    keep_between(task.written_bytes, 0);
    task.image_digests.resize(std::min(task.image_digests.size(), wire::kMaxImageDigests));
  }
  readings.task_peaks.resize(std::min(readings.task_peaks.size(), wire::kMaxTaskPeaks));
  readings.host_paths.resize(std::min(readings.host_paths.size(), kMaxHostPaths));
  readings.card_writes.resize(std::min(readings.card_writes.size(), wire::kMaxCardReadings));
  for (wire::CardWrites& card : readings.card_writes) {
    for (std::string* name : {&card.device, &card.writer})
      *name = shortened(*name, wire::kMaxReadingsErrorBytes);
  }
  readings.damaged_images.resize(std::min(readings.damaged_images.size(), wire::kMaxDamagedImages));
  for (wire::DamagedImage& image : readings.damaged_images) {
    image.name = shortened(image.name, wire::kMaxReadingsErrorBytes);
    image.service = shortened(image.service, wire::kMaxReadingsErrorBytes);
  }
  readings.silent_nfs_servers.resize(
      std::min(readings.silent_nfs_servers.size(), wire::kMaxSilentNfsServers));
  for (wire::SilentNfsServer& server : readings.silent_nfs_servers) {
    for (std::string* text : {&server.host, &server.address, &server.task})
      *text = shortened(*text, wire::kMaxReadingsErrorBytes);
  }
  readings.incidents.resize(std::min(readings.incidents.size(), wire::kMaxIncidents));
  for (wire::Incident& incident : readings.incidents) {
    for (std::string* text : {&incident.task, &incident.reason})
      *text = shortened(*text, wire::kMaxReadingsErrorBytes);
  }
  readings.mirrors.resize(std::min(readings.mirrors.size(), 2 * kMaxVolumesPerNode));
  for (wire::MirrorReadings& mirror : readings.mirrors) keep_between(mirror.age_ns, 0);
  if (auto& history = readings.history) {
    history->age_ns = std::clamp<int64_t>(history->age_ns, 0, hours(24).ns);
    history->services.resize(std::min(history->services.size(), wire::kMaxSampledServices));
  }
  return readings;
}

// Each age is sent, and the texts as far as they fit. An error that does not fit is still in the log.
void limit_mirror_texts(std::vector<wire::MirrorReadings>& mirrors) {
  size_t bytes = 0;
  for (wire::MirrorReadings& mirror : mirrors) {
    constexpr size_t kEntryBytes = 32;
    bytes += mirror.volume.size() + mirror.error.size() + (mirror.age_ns ? 0 : kEntryBytes);
    if (bytes > wire::kMaxMirrorTextBytes) mirror = {mirror.id, {}, mirror.age_ns};
  }
  std::erase_if(mirrors, [](const auto& one) { return !one.age_ns && one.error.empty(); });
}

Error too_many_collections() { return over_limit("too many clients wait for readings; try again"); }

}  // namespace

// Numbers start at the current time, so that a late reply to an earlier membership matches none.
ReadingsCollector::ReadingsCollector(Ports ports)
    : ports_(std::move(ports)),
      last_request_(static_cast<uint64_t>(ports_.loop.now().ns)),
      timer_(ports_.loop, [this] { finish_due(); }) {}

ReadingsCollector::~ReadingsCollector() {
  for (const auto& [request, collection] : std::exchange(collections_, {}))
    collection.done(unavailable("this node left the cluster"));
}

ReadingsCollector::Collection* ReadingsCollector::add(const std::vector<NodeId>& nodes,
                                                      bool with_tasks, Duration timeout,
                                                      const Done<wire::ReadingsByNode>& done) {
  if (collections_.size() >= kMaxCollections) return nullptr;
  wire::ReadingsRequest request{++last_request_, with_tasks};
  if (verdict_.is_own && ports_.loop.now() < verdict_.expires_at)
    request.is_site_well = verdict_.is_well;
  return &(collections_[request.request] = {ports_.loop.now() + timeout, done, request,
                                            std::vector<NodeId>(nodes.rbegin(), nodes.rend())});
}

void ReadingsCollector::collect(const std::vector<NodeId>& nodes, bool with_tasks, Duration timeout,
                                Done<wire::ReadingsByNode> done) {
  Collection* const collection = add(nodes, with_tasks, timeout, done);
  if (collection == nullptr) return done(too_many_collections());
  collection->began_at = ports_.loop.now();
  const NodeId leader = ports_.other_leader ? ports_.other_leader() : NodeId();
  const wire::ReadingsRequest recursive{collection->request.request, with_tasks, true};
  if (nodes.size() > kMaxUnansweredRequests && !leader.empty() &&
      ports_.send(leader, driver::Envelope{recursive}).ok()) {
    collection->resolver = leader;
    collection->direct_at =
        ports_.loop.now() + std::min(kRecursiveRequestTimeout, Duration{timeout.ns / 2});
  }
  finish_due();
}

void ReadingsCollector::collect_history(NodeId node, Duration timeout,
                                        Done<wire::ReadingsByNode> done) {
  Collection* const collection = add({node}, false, timeout, done);
  if (collection == nullptr) return done(too_many_collections());
  collection->request.with_history = true;
  finish_due();
}

bool ReadingsCollector::announce(bool is_site_well) {
  const bool is_news = !verdict_.is_own || is_site_well != this->is_site_well();
  verdict_ = {is_site_well, ports_.loop.now() + kSiteVerdictTtl, true};
  return is_news;
}

void ReadingsCollector::receive(NodeId from, const wire::ReadingsRequest& request) {
  if (request.is_site_well)
    verdict_ = {*request.is_site_well, ports_.loop.now() + kSiteVerdictTtl, false};
  wire::ReadingsReply reply{request.request, ports_.read(request.with_tasks)};
  limit_mirror_texts(reply.readings.mirrors);
  // The history alone can take most of a reply.
  if (request.with_history && ports_.history) {
    reply.readings.mirrors.clear();
    reply.readings.history = ports_.history();
  }
  // After an error, the manager reports that this node did not answer.
  static_cast<void>(ports_.send(from, driver::Envelope{reply}).ok());
  if (!request.is_recursive || !ports_.other_nodes) return;
  std::vector<NodeId> nodes = ports_.other_nodes();
  std::erase(nodes, from);
  Collection* const collection =
      add(nodes, request.with_tasks, kRecursiveRequestTimeout * 2, [](const auto&) {});
  if (collection == nullptr) return;
  collection->client = from;
  collection->client_request = request.request;
  finish_due();
}

void ReadingsCollector::receive(NodeId from, const wire::ReadingsReply& reply) {
  const auto found = collections_.find(reply.request);
  if (found == collections_.end()) return;
  Collection& collection = found->second;
  const bool is_from_resolver = from == collection.resolver;
  const NodeId node = is_from_resolver && !reply.origin.empty() ? reply.origin : from;
  if (collection.awaited.erase(node) == 0 &&
      !(is_from_resolver && std::erase(collection.unasked, node) > 0))
    return;
  if (collection.client.empty()) {
    wire::NodeReadings& kept = collection.replies[node] = without_impossible_values(reply.readings);
    if (!collection.request.with_history) kept.history.reset();
    kept.clock.delay_ns = kept.time.ns == 0 ? 0 : (ports_.loop.now() - collection.began_at).ns;
  } else if (wire::encoded_size(reply) <= kMaxForwardedReplyBytes) {
    const wire::ReadingsReply forwarded{collection.client_request, reply.readings, node};
    static_cast<void>(ports_.send(collection.client, driver::Envelope{forwarded}).ok());
  }
  finish_due();
}

Instant ReadingsCollector::ask_more(Collection& collection) {
  const Instant now = ports_.loop.now();
  if (now < collection.direct_at) return collection.direct_at;
  Instant next = now + kUnansweredRequestTtl;
  size_t unanswered = 0;
  for (const auto& [node, asked_at] : collection.awaited) {
    if (asked_at + kUnansweredRequestTtl <= now) continue;
    ++unanswered;
    next = earlier(next, asked_at + kUnansweredRequestTtl);
  }
  while (!collection.unasked.empty() && unanswered < kMaxUnansweredRequests) {
    const NodeId node = collection.unasked.back();
    collection.unasked.pop_back();
    if (!ports_.send(node, driver::Envelope{collection.request}).ok()) continue;
    collection.awaited.emplace(node, now);
    ++unanswered;
  }
  return collection.unasked.empty() ? kNever : next;
}

void ReadingsCollector::finish_due() {
  Instant next = kNever;
  std::vector<Collection> due;
  for (auto one = collections_.begin(); one != collections_.end();) {
    const bool is_overdue = one->second.deadline <= ports_.loop.now();
    if (!is_overdue) next = earlier(next, ask_more(one->second));
    if (is_overdue || (one->second.awaited.empty() && one->second.unasked.empty())) {
      due.push_back(std::move(one->second));
      one = collections_.erase(one);
    } else {
      next = earlier(next, (one++)->second.deadline);
    }
  }
  timer_.at(next);
  for (Collection& collection : due) collection.done(std::move(collection.replies));
}

}  // namespace es::daemon
