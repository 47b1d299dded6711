#include "services/api/routes/volumes.h"

#include <array>
#include <map>
#include <optional>
#include <utility>

#include "core/agent/container.h"
#include "services/api/documents/shapes.h"
#include "services/api/filters.h"
#include "services/api/routes/routes.h"
#include "services/json/lenient.h"

namespace es::api {

namespace {

struct VolumeForm {
  std::string name;
  std::string driver;
  Labels options;
  Labels labels;
  static constexpr auto fields() {
    using V = VolumeForm;
    return field_list(field(1, "Name", &V::name), field(2, "Driver", &V::driver),
                      field(3, "DriverOpts", &V::options), field(4, "Labels", &V::labels));
  }
  bool operator==(const VolumeForm&) const = default;
};

// As with Docker, tasks that have ended count while they are in the history. So do those that wait
// to start, for example after a reboot.
class VolumeUsers {
 public:
  explicit VolumeUsers(const Backends& backends) {
    for (const auto& [task, names] : backends.storage.volumes()->uses()) {
      for (const std::string& name : names) users_[name] = task;
    }
    const NodeDescription node = backends.host.description();
    for (const Task& task : backends.tasks.local_tasks()) {
      for (const std::string& name : agent::named_volumes(task, node)) users_[name] = task.id;
      users_[anonymous_volume(task.id, 0)] = task.id;
    }
  }

  std::optional<TaskId> of(const std::string& name) const {
    auto user = users_.find(name);
    const auto owner = TaskId::parse(name.substr(0, name.find('-')));
    if (user == users_.end() && owner) user = users_.find(anonymous_volume(*owner, 0));
    return user == users_.end() ? std::nullopt : std::optional(user->second);
  }

 private:
  std::map<std::string, TaskId> users_;
};

Json volume_document(StorageBackend& storage, const Volume& volume) {
  const auto or_null = [](const Labels& labels) {
    return labels.empty() ? Json() : json::write(labels);
  };
  return {{"CreatedAt", json::write(volume.created_at)},
          {"Driver", kVolumeDriver},
          {"Labels", or_null(volume.labels)},
          {"Mountpoint", storage.volumes()->data_path(volume.name)},
          {"Name", volume.name},
          {"Options", or_null(volume.options)},
          {"Scope", "local"}};
}

void list_volumes(const CallPtr& call, ports::Volumes& volumes) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"name", "driver", "label", "dangling"}));
  ES_REPLY_TRY(const std::optional<bool> dangling, call, filters.flag("dangling"));
  volumes.list(Call::then<std::vector<Volume>>(call, [call, filters, dangling](const auto& all) {
    const VolumeUsers users(*call);
    Json list = Json::array();
    for (const Volume& volume : all) {
      if (dangling && *dangling == users.of(volume.name).has_value()) continue;
      if (filters.matches_substring("name", volume.name) &&
          filters.matches_exactly("driver", kVolumeDriver) &&
          filters.matches_labels("label", volume.labels))
        list.push_back(volume_document(call->storage, volume));
    }
    call->reply({{"Volumes", std::move(list)}, {"Warnings", nullptr}});
  }));
}

void publish_volume_event(const Call& call, const char* action, const std::string& name) {
  call.events.add({"volume", action, name, {{"driver", kVolumeDriver}}, call.system.now()});
}

Done<Volume> reply_volume(const CallPtr& call, int status) {
  return Call::then<Volume>(call, [call, status](const Volume& volume) {
    if (status == 201) publish_volume_event(*call, "create", volume.name);
    call->reply(volume_document(call->storage, volume), status);
  });
}

void inspect_volume(const CallPtr& call, ports::Volumes& volumes) {
  volumes.find(call->argument(0), reply_volume(call, 200));
}

Result<Volume> read_volume(const Call& call) {
  ES_TRY(const Json body, call.body());
  VolumeForm form;
  json::UnknownNames unknown;
  ES_CHECK(json::read(body, form, json::Path(unknown)));
  ES_CHECK(check_volume_driver(form.driver));
  if (const Json* spec = json::find_member(body, "ClusterVolumeSpec");
      spec != nullptr && !json::is_empty(*spec))
    return Error{Errc::kUnsupported, "cluster volumes are not supported yet"};
  if (form.name.empty()) {
    for (const char random : call.system.random_bytes(64))
      form.name += "0123456789abcdef"[random & 15];
    form.labels[kAnonymousLabel] = "";
  }
  return Volume{std::move(form.name), std::move(form.labels), std::move(form.options)};
}

void create_volume(const CallPtr& call, ports::Volumes& volumes) {
  ES_REPLY_TRY(Volume volume, call, read_volume(*call));
  volumes.create(std::move(volume), reply_volume(call, 201));
}

void remove_volume(const CallPtr& call, ports::Volumes& volumes) {
  volumes.find(call->argument(0), [call](const Result<Volume>& found) {
    if (!found.ok() && found.error().code == Errc::kNotFound)
      return call->flag("force") ? call->reply_empty(204) : call->fail(found.error());
    const std::string& name = call->argument(0);
    if (const auto user = VolumeUsers(*call).of(name))
      return call->fail(
          {Errc::kConflict, "remove " + name + ": volume is in use - [" + user->to_string() + "]"});
    call->storage.volumes()->remove({name}, Call::then<uint64_t>(call, [call](uint64_t) {
                                      publish_volume_event(*call, "destroy", call->argument(0));
                                      call->reply_empty(204);
                                    }));
  });
}

void prune_volumes(const CallPtr& call, ports::Volumes& volumes) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"all", "label", "label!"}));
  ES_REPLY_TRY(const std::optional<bool> takes_named, call, filters.flag("all"));
  volumes.list(Call::then<std::vector<Volume>>(call, [call, filters, takes_named](const auto& all) {
    if (const LocalStatus node = call->membership.status(); node.state == SwarmState::kError)
      return call->fail(unavailable(
          "this node cannot tell which volumes are in use, so remove them by name: " + node.error));
    const VolumeUsers users(*call);
    std::vector<std::string> names;
    for (const Volume& volume : all) {
      // Like Docker, this keeps volumes with options.
      const bool is_kept =
          users.of(volume.name) || !volume.options.empty() || filters.excludes(volume.labels);
      const bool is_meant = takes_named == true || volume.labels.contains(kAnonymousLabel);
      if (is_meant && !is_kept && filters.matches_labels("label", volume.labels))
        names.push_back(volume.name);
    }
    call->storage.volumes()->remove(
        names, Call::then<uint64_t>(call, [call, names](uint64_t freed) {
          for (const std::string& name : names) publish_volume_event(*call, "destroy", name);
          call->reply({{"VolumesDeleted", names}, {"SpaceReclaimed", freed}});
        }));
  }));
}

template <void (*kHandle)(const CallPtr&, ports::Volumes&)>
void with_volumes(const CallPtr& call) {
  ports::Volumes* volumes = call->storage.volumes();
  if (volumes == nullptr)
    return call->fail(not_found("this node has no volumes, because it cannot run containers"));
  kHandle(call, *volumes);
}

constexpr std::array kVolumeRoutes{
    Route{"GET", "/volumes", Access::kAnyNode, with_volumes<list_volumes>},
    Route{"POST", "/volumes/create", Access::kAnyNode, with_volumes<create_volume>},
    Route{"POST", "/volumes/prune", Access::kAnyNode, with_volumes<prune_volumes>},
    Route{"GET", "/volumes/{}", Access::kAnyNode, with_volumes<inspect_volume>},
    Route{"DELETE", "/volumes/{}", Access::kAnyNode, with_volumes<remove_volume>},
};

}  // namespace

Json volume_usages(const Backends& backends, const std::vector<Volume>& volumes) {
  const VolumeUsers users(backends);
  Json list = Json::array();
  for (const Volume& volume : volumes)
    list.emplace_back(volume_document(backends.storage, volume))["UsageData"]["RefCount"] =
        users.of(volume.name) ? 1 : 0;
  return list;
}

std::span<const Route> volume_routes() { return kVolumeRoutes; }

}  // namespace es::api
