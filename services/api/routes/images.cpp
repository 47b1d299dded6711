// /images

#include <algorithm>
#include <set>

#include "core/base/amount.h"
#include "core/base/utf8.h"
#include "core/membership/lifecycle.h"
#include "services/api/documents/documents.h"
#include "services/api/filters.h"
#include "services/api/routes/routes.h"
#include "services/api/streams/image_upload.h"
#include "services/json/time_text.h"

namespace es::api {

namespace {

// Like Go's path.Match: "*" matches any text without '/', "?" one character except '/'.
bool matches_glob(std::string_view pattern, std::string_view text) {
  size_t star = std::string_view::npos;
  size_t retry = 0;
  size_t p = 0;
  size_t t = 0;
  while (t < text.size()) {
    if (p < pattern.size() && pattern[p] == '*') {
      star = p++;
      retry = t;
    } else if (p < pattern.size() &&
               (pattern[p] == text[t] || (pattern[p] == '?' && text[t] != '/'))) {
      ++p;
      ++t;
    } else if (star != std::string_view::npos && text[retry] != '/') {
      p = star + 1;
      t = ++retry;
    } else {
      return false;
    }
  }
  while (p < pattern.size() && pattern[p] == '*') ++p;
  return p == pattern.size();
}

// "busybox" matches "busybox:latest". The colon before a tag is after the last slash.
bool matches_reference(const std::string& pattern, const std::string& tag) {
  const size_t slash = tag.rfind('/');
  const size_t colon = tag.find(':', slash == std::string::npos ? 0 : slash);
  return matches_glob(pattern, tag) || matches_glob(pattern, tag.substr(0, colon));
}

// Returns the tags that match the filters, or nothing if the image does not match.
std::optional<std::vector<std::string>> chosen_tags(const Filters& filters,
                                                    const ports::Image& image) {
  if (!filters.matches_labels("label", image.config.labels)) return std::nullopt;
  const bool is_dangling = image.tags.empty();
  if (filters.has("dangling") &&
      !filters.matches_exactly("dangling", is_dangling ? "true" : "false") &&
      !filters.matches_exactly("dangling", is_dangling ? "1" : "0"))
    return std::nullopt;
  if (!filters.has("reference")) return image.tags;
  std::vector<std::string> tags;
  std::ranges::copy_if(image.tags, std::back_inserter(tags), [&](const std::string& tag) {
    return std::ranges::any_of(filters.values("reference"),
                               [&](const auto& one) { return matches_reference(one, tag); });
  });
  if (tags.empty()) return std::nullopt;
  return tags;
}

Error no_such_image(const std::string& reference) {
  return not_found("No such image: " + shortened(reference));
}

void list_images(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"reference", "dangling", "label"}));
  for (const std::string& text : filters.values("dangling")) {
    if (text != "true" && text != "false" && text != "1" && text != "0")
      return call->fail(invalid("invalid filter 'dangling=" + shortened(text, 64) + "'"));
  }
  std::vector<ports::Image> images = call->storage.images().list();
  std::ranges::stable_sort(
      images, [](const auto& a, const auto& b) { return a.created_at > b.created_at; });
  Json list = Json::array();
  for (ports::Image& image : images) {
    auto tags = chosen_tags(filters, image);
    if (!tags) continue;
    image.tags = std::move(*tags);
    list.push_back(image_summary(image));
  }
  call->reply(list);
}

void inspect_image(const CallPtr& call) {
  const auto image = call->storage.images().find(call->argument(0));
  if (!image) return call->fail(no_such_image(call->argument(0)));
  call->reply(image_document(*image));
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
  const auto before = images.find(call->argument(0));
  if (!before) return call->fail(no_such_image(call->argument(0)));
  images.remove(call->argument(0), call->flag("force"),
                Call::then<void>(call, [call, before = *before] {
                  Json list = Json::array();
                  report_removals(*call, before, call->storage.images().find(before.id), list);
                  call->reply(list);
                }));
}

// "until" is a time, or a duration before now.
Result<WallTime> prune_limit(const Filters& filters, WallTime now) {
  if (filters.values("until").empty()) return WallTime{INT64_MAX};
  const std::string& text = filters.values("until").front();
  const auto age = parse_duration(text);
  return age.ok() ? now + *age * -1 : json::parse_timestamp(text);
}

// One after the other. Skips an image that a task has begun to use meanwhile.
void remove_each(const CallPtr& call, std::vector<ports::Image> images, Json deleted,
                 int64_t freed_bytes) {
  if (images.empty())
    return call->reply({{"ImagesDeleted", deleted}, {"SpaceReclaimed", freed_bytes}});
  const ports::Image image = std::move(images.back());
  images.pop_back();
  call->storage.images().remove(image.id, true, [=](const Status& removed) mutable {
    if (removed.ok()) report_removals(*call, image, std::nullopt, deleted);
    remove_each(call, std::move(images), std::move(deleted),
                freed_bytes + (removed.ok() ? image.size_bytes : 0));
  });
}

void prune_images(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"dangling", "until", "label", "label!"}));
  ES_REPLY_TRY(const std::optional<bool> only_dangling, call, filters.flag("dangling"));
  ES_REPLY_TRY(const WallTime until, call, prune_limit(filters, call->system.now()));
  if (call->membership.status().state == SwarmState::kLocked)
    return call->fail(membership::swarm_is_locked());
  // As with Docker, tasks that have ended count while they are in the history. A manager may also
  // have the only copy of an image that other nodes will need.
  std::set<std::string> used;
  const auto keep = [&](const TaskSpec& spec) {
    if (const auto image = call->storage.images().find(spec.container.image))
      used.insert(image->id);
  };
  for (const Task& task : call->tasks.local_tasks()) keep(*task.spec);
  if (const state::Tables* tables = call->cluster.tables()) {
    for (const auto& [id, service] : tables->rows<Service>()) keep(*service->spec.task);
  }
  std::vector<ports::Image> images = call->storage.images().list();
  std::erase_if(images, [&](const ports::Image& image) {
    return used.contains(image.id) || (only_dangling != false && !image.tags.empty()) ||
           image.created_at >= until || !filters.matches_labels("label", image.config.labels) ||
           filters.excludes(image.config.labels);
  });
  remove_each(call, std::move(images), {}, 0);
}

// Requests with a body are streamed (image_upload.h).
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

}  // namespace es::api
