// /images

#include <algorithm>
#include <memory>
#include <set>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/membership/lifecycle.h"
#include "core/model/config_archive.h"
#include "core/model/platform.h"
#include "platform/linux/os/disk_space.h"
#include "services/daemon/api/call.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/pattern.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/http/handler.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::api {
namespace {

// Handles POST /images/load.

// An upload must deliver kMinIntervalBytes in each interval, which a link of 10 kbit/s can do. The
// error message repeats both values.
constexpr Duration kRateCheckInterval = minutes(1);
constexpr size_t kMinIntervalBytes = 64 << 10;

// Bytes received in this interval, and whether the client had to wait during it.
struct Throughput {
  size_t bytes = 0;
  bool is_paused = false;
  bool was_paused = false;
};

// Returns Docker's response to a load, with one JSON object per line. Also adds an event for each
// image.
std::string progress_lines(const Backends& backends, EventLog& events,
                           const std::vector<std::string>& loaded) {
  std::string lines;
  const Platform node = backends.host.board().platform;
  for (const std::string& name : loaded) {
    const bool is_id = name.starts_with("sha256:");
    const auto image = backends.storage.images().find(name);
    Json line{{"stream", (is_id ? "Loaded image ID: " : "Loaded image: ") + name + "\n"}};
    // Docker has no such member. By a later request, another client may have taken the name.
    if (image && !is_id) line["pin"] = name + "@" + images::digest_of_tag(*image, name);
    lines += json::print(line) + "\n";
    if (image) events.add(image_event("load", *image, name, backends.system.now()));
    if (image && !runs(node, image->platform))
      lines += json::print({{"stream", name + " is for " + platform_text(image->platform) +
                                           "; this node is " + platform_text(node) + "\n"}}) +
               "\n";
  }
  return lines;
}

class Upload : public http::BodySink {
 public:
  explicit Upload(const Call& call) : system_(call.system), responder_(call.responder) {
    ImageLoad::Events events;
    events.flow = [responder = responder_, throughput = throughput_](bool paused) {
      throughput->is_paused = paused;
      throughput->was_paused = true;
      responder.pause_body(paused);
    };
    events.done = [backends = Backends(call), &log = call.events,
                   responder = responder_](const auto& loaded) {
      if (!loaded.ok()) {
        const Errc code = loaded.error().code;
        // Data that is not an image is the client's error.
        const int status = code == Errc::kCorrupt ? 400 : status_of(code);
        return responder.send(http::error_response(status, loaded.error().message));
      }
      responder.send(
          {200, {{"Content-Type", "application/json"}}, progress_lines(backends, log, *loaded)});
    };
    const auto names = split_nonempty(call.query("names"), ',');
    events.allowed_names = {names.begin(), names.end()};
    load_ = call.storage.load_image(std::move(events));
    schedule_rate_check();
  }

  void on_chunk(std::string_view chunk) override {
    throughput_->bytes += chunk.size();
    load_->feed(chunk);
  }
  void on_end() override {
    rate_check_.reset();
    load_->finish();
  }

 private:
  // Only a few archives can be loaded at a time. Without this check, a client that sends a byte now
  // and then could block one of these slots forever.
  void schedule_rate_check() {
    rate_check_ = system_.after(kRateCheckInterval, [this] {
      if (responder_.gone()) return;
      if (throughput_->bytes >= kMinIntervalBytes || throughput_->was_paused) {
        *throughput_ = {0, throughput_->is_paused, throughput_->is_paused};
        return schedule_rate_check();
      }
      load_.reset();
      const http::Responder responder = responder_;  // the response may destroy this object
      responder.send(
          http::error_response(408, "the upload is too slow: less than 64 KiB in a minute"));
    });
  }

  SystemBackend& system_;
  http::Responder responder_;
  std::shared_ptr<Throughput> throughput_ = std::make_shared<Throughput>();
  std::unique_ptr<Subscription> rate_check_;
  std::unique_ptr<ImageLoad> load_;
};

Result<std::unique_ptr<http::BodySink>> upload_image(const CallPtr& call) {
  return {std::make_unique<Upload>(*call)};
}

// "busybox" matches "busybox:latest" and "busybox@sha256:…". The colon before a tag is after the
// last slash. Pre: the filter has patterns, not globs.
bool matches_reference(const Filters& filters, const std::string& reference) {
  const size_t slash = reference.rfind('/');
  const size_t end = reference.find_first_of(":@", slash == std::string::npos ? 0 : slash);
  return filters.matches_pattern("reference", reference) ||
         filters.matches_pattern("reference", reference.substr(0, end));
}

// Returns false if the image does not match. Otherwise, keeps only its names that do.
bool filter_image(const Filters& filters, ports::Image& image) {
  if (!filters.matches_labels("label", image.config.labels) ||
      filters.excludes(image.config.labels))
    return false;
  if (!filters.has("reference")) return true;
  for (std::vector<std::string>* names : {&image.tags, &image.digests})
    std::erase_if(*names, [&](const std::string& one) { return !matches_reference(filters, one); });
  return !image.tags.empty() || !image.digests.empty();
}

// "until" is a time, or a duration before now.
Result<WallTime> until_filter(const Filters& filters, WallTime now) {
  if (filters.values("until").empty()) return WallTime{INT64_MAX};
  const std::string& text = filters.values("until").front();
  const auto age = parse_duration(text);
  return age.ok() ? now + *age * -1 : json::parse_timestamp(text);
}

// Returns when the images were created that "before" or "since" names.
Result<std::set<WallTime>> creation_times(const Call& call, const Filters& filters,
                                          std::string_view key) {
  std::set<WallTime> times;
  for (const std::string& name : filters.values(key)) {
    ES_TRY(const ports::Image image, find_image(call.storage.images(), name));
    times.insert(image.created_at);
  }
  return times;
}

void list_images(const CallPtr& call) {
  ES_REPLY_TRY(Filters filters, call,
               Filters::parse(call->query("filters"), {"before", "dangling", "label", "label!",
                                                       "reference", "since", "until"}));
  ES_REPLY_TRY(const std::optional<bool> dangling, call, filters.flag("dangling"));
  ES_REPLY_TRY(const WallTime until, call, until_filter(filters, call->system.now()));
  ES_REPLY_TRY(const auto before, call, creation_times(*call, filters, "before"));
  ES_REPLY_TRY(const auto since, call, creation_times(*call, filters, "since"));
  std::vector<std::string> patterns;
  for (const std::string& glob : filters.values("reference")) {
    if (!search_pattern(patterns.emplace_back(pattern_of_glob(glob)), "").ok())
      return call->fail(invalid("invalid filter 'reference=" + shortened(glob) + "': bad [ ]"));
  }
  if (!patterns.empty()) filters.set("reference", std::move(patterns));
  std::vector<ports::Image> images = call->storage.images().list();
  std::ranges::stable_sort(images, std::greater(), &ports::Image::created_at);
  Json list = Json::array();
  for (ports::Image& image : images) {
    const WallTime created = image.created_at;
    if (!image.is_variant && dangling.value_or(image.tags.empty()) == image.tags.empty() &&
        created < until && (before.empty() || created < *before.begin()) &&
        (since.empty() || created > *since.rbegin()) && filter_image(filters, image))
      list.push_back(image_summary(image));
  }
  call->reply(list);
}

void inspect_image(const CallPtr& call) {
  ES_REPLY_TRY(const auto image, call, find_image(call->storage.images(), call->argument(0)));
  call->reply(image_document(image));
}

void tag_image(const CallPtr& call) {
  const std::string tag(call->query("tag"));
  const std::string name = std::string(call->query("repo")) + (tag.empty() ? "" : ":") + tag;
  call->storage.images().tag(
      call->argument(0), name, Call::then<void>(call, [call, name] {
        if (const auto image = call->storage.images().find(call->argument(0))) {
          // Clients send "docker.io/library/web:1", but the event should have "web:1".
          const auto tag_of_it = std::ranges::find_if(
              image->tags, [&](const std::string& one) { return name.ends_with(one); });
          const std::string& short_name = tag_of_it == image->tags.end() ? name : *tag_of_it;
          call->events.add(image_event("tag", *image, short_name, call->system.now()));
        }
        call->reply_empty(201);
      }));
}

// Adds the difference between before and after: the removed names, and the image if it was
// removed.
void report_removals(const Call& call, const ports::Image& before,
                     const std::optional<ports::Image>& after, Json& list) {
  const auto report = [&](const char* how, const char* action, const std::string& name) {
    list.push_back(Json{{how, name}});
    call.events.add(image_event(action, before, name, call.system.now()));
  };
  for (const std::string& tag : before.tags) {
    const bool is_left = after && std::ranges::find(after->tags, tag) != after->tags.end();
    if (!is_left) report("Untagged", "untag", tag);
  }
  if (!after) report("Deleted", "delete", before.id);
}

void remove_image(const CallPtr& call) {
  ports::Images& images = call->storage.images();
  ES_REPLY_TRY(const ports::Image before, call, find_image(images, call->argument(0)));
  images.remove(call->argument(0), call->flag("force"), Call::then<void>(call, [call, before] {
                  Json list = Json::array();
                  report_removals(*call, before, call->storage.images().find(before.id), list);
                  call->reply(list);
                }));
}

// Images share layers and files, so only the disk knows what a removal has freed.
int64_t free_bytes_of(const Call& call) {
  return os::disk_space(call.host.daemon_info().data_directory).available_bytes;
}

// One after the other. Skips an image that is kept for a service, or that a task has begun to use
// meanwhile.
void remove_each(const CallPtr& call, std::vector<ports::Image> images, Json deleted,
                 int64_t freed_bytes) {
  if (images.empty())
    return call->reply({{"ImagesDeleted", deleted}, {"SpaceReclaimed", freed_bytes}});
  const ports::Image image = std::move(images.back());
  images.pop_back();
  const int64_t before = free_bytes_of(*call);
  call->storage.images().remove(image.id, true, [=](const Status& removed) mutable {
    if (removed.ok()) report_removals(*call, image, std::nullopt, deleted);
    remove_each(call, std::move(images), std::move(deleted),
                freed_bytes + (removed.ok() ? std::max(free_bytes_of(*call), before) - before : 0));
  });
}

void prune_images(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"dangling", "until", "label", "label!"}));
  ES_REPLY_TRY(const std::optional<bool> only_dangling, call, filters.flag("dangling"));
  ES_REPLY_TRY(const WallTime until, call, until_filter(filters, call->system.now()));
  if (call->membership.status().state == SwarmState::kLocked)
    return call->fail(membership::swarm_is_locked());
  // As with Docker, tasks that have ended count while they are in the history. A manager may also
  // have the only copy of an image that other nodes will need.
  std::set<std::string> used;
  const auto keep = [&](const TaskSpec& spec) {
    for (const std::string& reference : images_of(spec.container)) {
      if (const auto image = call->storage.images().find(reference)) used.insert(image->id);
    }
  };
  for (const Task& task : call->tasks.local_tasks()) keep(*task.spec);
  if (const state::Tables* tables = call->cluster.tables()) {
    for (const auto& [id, service] : tables->rows<Service>()) {
      keep(*service->spec.task);
      if (service->previous_spec) keep(*service->previous_spec->task);
    }
    for (const auto& [id, release] : tables->rows<StackRelease>()) {
      for (const ServiceSpec& spec : release->services) keep(*spec.task);
    }
  }
  std::vector<ports::Image> images = call->storage.images().list();
  std::erase_if(images, [&](const ports::Image& image) {
    return used.contains(image.id) || image.is_variant ||
           (only_dangling != false && !image.tags.empty()) || image.created_at >= until ||
           !filters.matches_labels("label", image.config.labels) ||
           filters.excludes(image.config.labels);
  });
  remove_each(call, std::move(images), {}, 0);
}

// Requests with a body are streamed by upload_image().
void refuse_empty_load(const CallPtr& call) {
  call->fail(invalid("the request has no body; send an image archive"));
}

constexpr std::array kImageRoutes{
    Route{"GET", "/images/json", Access::kAnyNode, list_images},
    Route{"POST", "/images/prune", Access::kAnyNode, prune_images},
    Route{"POST", "/images/load", Access::kAnyNode, refuse_empty_load, upload_image},
    Route{"GET", "/images/{...}/json", Access::kAnyNode, inspect_image},
    Route{"POST", "/images/{...}/tag", Access::kAnyNode, tag_image},
    Route{"DELETE", "/images/{...}", Access::kAnyNode, remove_image},
};

}  // namespace

std::span<const Route> image_routes() { return kImageRoutes; }

}  // namespace es::daemon::api
