// /events: streams events, one JSON object per line

#include <algorithm>

#include "core/model/image_reference.h"
#include "core/model/stack.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/routes/routes.h"

namespace es::daemon::api {

namespace {

// A response and the sources of its events. The response's callbacks own it until the response
// ends.
struct Watch {
  CallPtr call;
  Filters filters;
  std::unique_ptr<Subscription> events;
  std::unique_ptr<Subscription> deadline;
};

const std::initializer_list<std::string_view> kEventFilters{
    "config",  "container", "daemon", "network", "node",  "plugin", "secret",
    "service", "volume",    "event",  "image",   "label", "scope",  "type"};
// Docker compares the first ones with the ID and the name of any object: "service=web" also matches
// events of the container "web.1.…".
constexpr size_t kActorFilters = 9;

// Matches the ID or the name of an image, with or without its tag. For a container, matches the
// name of its image.
bool has_image(const Filters& filters, const DockerEvent& event) {
  if (!filters.has("image")) return true;
  const std::string name = label_value(event.attributes, event.type == "image" ? "name" : "image");
  if (filters.matches_exactly("image", event.id) || filters.matches_exactly("image", name))
    return true;
  if (filters.matches_exactly("image", name.substr(0, name.find('@')))) return true;
  const auto parts = ImageReference::parse(name);
  if (!parts || parts->tag.empty()) return false;
  const auto tag_begins = static_cast<size_t>(parts->tag.data() - name.data());
  return filters.matches_exactly("image", std::string_view(name).substr(0, tag_begins - 1));
}

bool passes_filters(const Filters& filters, const DockerEvent& event) {
  // "health_status" matches "health_status: healthy".
  const bool has_action =
      filters.matches_exactly("event", event.action) ||
      filters.matches_exactly("event", event.action.substr(0, event.action.find(':')));
  const std::string task = label_value(event.attributes, "com.docker.swarm.task.name");
  return filters.matches_exactly("type", event.type) && has_action &&
         filters.matches_exactly("scope", scope_of(event)) &&
         filters.matches_labels("label", event.attributes) && has_image(filters, event) &&
         std::all_of(kEventFilters.begin(), kEventFilters.begin() + kActorFilters,
                     [&](std::string_view key) {
                       return filters.matches_prefix(key, event.id) ||
                              filters.matches_prefix(key, label_value(event.attributes, "name")) ||
                              filters.matches_prefix(key, task);
                     });
}

void write_event(const Watch& watch, DockerEvent event) {
  // The command of an exec may contain a password.
  if (watch.call->is_read_only && event.action.starts_with("exec_"))
    event.action = event.action.substr(0, event.action.find(':'));
  if (passes_filters(watch.filters, event))
    watch.call->responder.write(json::print(event_document(event)) + "\n");
}

void stream_events(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call, Filters::parse(call->query("filters"), kEventFilters));
  ES_REPLY_TRY(const auto since, call, call->time("since"));
  ES_REPLY_TRY(const auto until, call, call->time("until"));
  const WallTime now = call->system.now();
  const auto watch = std::make_shared<Watch>(Watch{call, filters, nullptr, nullptr});
  call->responder.start(200, {{"Content-Type", "application/json"}});
  for (const DockerEvent& event : call->events.past()) {
    const bool is_wanted = since && event.at >= *since && (!until || event.at <= *until);
    if (is_wanted) write_event(*watch, event);
  }
  if (until && *until <= now) return call->responder.finish();
  call->responder.on_gone([watch] {
    watch->events.reset();
    watch->deadline.reset();
  });
  const std::weak_ptr<Watch> weak = watch;
  watch->events = call->events.watch([weak](const DockerEvent& event) {
    if (const auto self = weak.lock()) write_event(*self, event);
  });
  if (!until) return;
  watch->deadline = call->system.after(*until - now, [weak] {
    if (const auto self = weak.lock()) self->call->responder.finish();
  });
}

constexpr std::array kEventRoutes{Route{"GET", "/events", Access::kAnyNode, stream_events}};

}  // namespace

std::span<const Route> event_routes() { return kEventRoutes; }

}  // namespace es::daemon::api
