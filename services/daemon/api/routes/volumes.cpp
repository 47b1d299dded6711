#include "services/daemon/api/routes/volumes.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "core/agent/container.h"
#include "core/base/text.h"
#include "core/model/label_registry.h"
#include "core/state/data_use.h"
#include "core/state/volume_bindings.h"
#include "services/daemon/api/documents/volume_copy_document.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/json/lenient.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

struct VolumeForm {
  std::string name;
  std::string driver;
  Labels options;
  Labels labels;
  static constexpr auto kFields = field_list(
      field(1, "Name", &VolumeForm::name), field(2, "Driver", &VolumeForm::driver),
      field(3, "DriverOpts", &VolumeForm::options), field(4, "Labels", &VolumeForm::labels));
};

// As with Docker, tasks that have ended count while they are in the history. So do those that wait
// to start, for example after a reboot. A service that names a volume uses it even without a task.
class VolumeUsers {
 public:
  explicit VolumeUsers(const Backends& backends)
      : self_(backends.membership.status().node), from_leader_(backends.tasks.named_volumes()) {
    if (const state::Tables* const tables = backends.cluster.tables())
      names_.emplace(draft_.emplace(*tables));
    for (const auto& [task, names] : backends.storage.volumes()->uses()) {
      for (const std::string& name : names) users_[name] = task;
    }
    const NodeDescription node = backends.host.description();
    for (const Task& task : backends.tasks.local_tasks()) {
      for (const std::string& name : agent::named_volumes(task, node)) users_[name] = task.id;
      users_[anonymous_volume(task.id, 0)] = task.id;
      users_[anonymous_volume(TaskId{task.service_id.bits}, 0)] = task.id;  // those that are kept
    }
  }

  std::optional<TaskId> of(const Volume& volume) const {
    const std::string& name = volume.name;
    auto user = users_.find(name);
    const auto owner = TaskId::parse(name.substr(0, name.find('-')));
    if (user == users_.end() && owner && !volume.set_aside)
      user = users_.find(anonymous_volume(*owner, 0));
    return user == users_.end() ? std::nullopt : std::optional(user->second);
  }

  // Returns an empty text if no service names the volume. A worker that has heard no leader takes the
  // word of the volume's record.
  std::string service_of(const Volume& volume) const {
    if (draft_) {
      const state::Ref<VolumeCopy> copy = state::copy_on(*draft_, volume.name, self_);
      return copy ? names_->service_of(*draft_, *copy) : names_->service_of(*draft_, volume.name);
    }
    if (from_leader_) return label_value(*from_leader_, volume.name.c_str());
    return volume.record.users.empty() ? std::string() : volume.record.users.back().claim.service;
  }
  bool is_used(const Volume& volume) const { return of(volume) || !service_of(volume).empty(); }

 private:
  std::map<std::string, TaskId> users_;
  const NodeId self_;
  const std::optional<Labels> from_leader_;
  std::optional<state::Draft> draft_;  // These two are set on a manager.
  std::optional<state::VolumeNames> names_;
};

// Returns the tasks of jobs that a later run on this node has followed. They are in the history, and
// keep their anonymous volumes until they leave it.
std::set<TaskId> earlier_runs(const Backends& backends) {
  const auto tasks = backends.tasks.local_tasks();
  std::map<ServiceId, uint64_t> last_runs;
  for (const Task& task : tasks) {
    uint64_t& last = last_runs[task.service_id];
    last = std::max(last, task.job_iteration.value_or(0));
  }
  std::set<TaskId> earlier;
  for (const Task& task : tasks) {
    if (task.job_iteration.value_or(0) < last_runs[task.service_id]) earlier.insert(task.id);
  }
  return earlier;
}

bool is_anonymous_volume_of(const std::set<TaskId>& tasks, const Volume& volume) {
  const auto owner = TaskId::parse(cut_at(volume.name, '-').first);
  return volume.labels.contains(kAnonymousLabel) && owner && tasks.contains(*owner);
}

// Returns the host names of the nodes to which a volume is bound, or which have set it aside;
// none on a worker. `is_here`: this
// node has the volume. The tables may not know yet that it was removed.
std::vector<std::string> bound_nodes(const Backends& backends, const std::string& name,
                                     bool is_here) {
  std::vector<std::string> nodes;
  const state::Tables* tables = backends.cluster.tables();
  if (tables == nullptr) return nodes;
  for (const auto& copy : tables->copies_named(name)) {
    if (copy->state != CopyState::kBound && (!copy->is_old_copy() || copy->is_discarded()))
      continue;
    if (!is_here && copy->exists() && copy->node_id == backends.membership.status().node) continue;
    const auto node = tables->node(copy->node_id);
    nodes.push_back(node ? node->description.hostname : copy->hostname + " (removed)");
  }
  std::ranges::sort(nodes);
  return nodes;
}

// Returns the names that the cluster knows, except those in `local`.
std::set<std::string> other_volume_names(const Backends& backends,
                                         const std::vector<Volume>& local) {
  std::set<std::string> names;
  if (const state::Tables* tables = backends.cluster.tables()) {
    for (const auto& [id, copy] : tables->rows<VolumeCopy>()) {
      if (!copy->is_host_path()) names.insert(copy->name);
    }
  }
  for (const Volume& volume : local) names.erase(volume.name);
  return names;
}

// If the volume is missing here and bound to another node, adds that node.
Error with_volume_location(const Backends& backends, const std::string& name, Error error) {
  if (error.code != Errc::kNotFound) return error;
  const std::string nodes = joined_with(bound_nodes(backends, name, false), ", ");
  if (nodes.empty()) return error;
  error.message += " on this node; it is on " + nodes + ", where edgeswarm's own client finds it";
  return error;
}

// Of a volume that is not here, only the name and the nodes are known. Docker leaves the members of
// Status to the driver.
Json volume_document(const Backends& backends, const Volume& volume, bool is_here = true) {
  const auto or_null = [](const Labels& labels) {
    return labels.empty() ? Json() : json::write(labels);
  };
  Json out{{"CreatedAt", json::write(volume.created_at)},
           {"Driver", kVolumeDriver},
           {"Labels", or_null(volume.labels)},
           {"Mountpoint", is_here ? backends.storage.volumes()->data_path(volume.name) : ""},
           {"Name", volume.name},
           {"Options", or_null(volume.options)},
           {"Scope", "local"}};
  if (const auto nodes = bound_nodes(backends, volume.name, is_here); !nodes.empty())
    out["Status"]["BoundTo"] = nodes;
  if (const state::Tables* tables = backends.cluster.tables()) {
    for (const auto& copy : tables->copies_named(volume.name)) {
      if (copy->state != CopyState::kAbandoned &&
          (copy->is_mirrored() || copy->wants_failover() || copy->move))
        out["Status"]["Copies"].push_back(json::write(volume_overview(*tables, *copy)));
    }
  }
  return out;
}

void list_volumes(const CallPtr& call, ports::Volumes& volumes) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"name", "driver", "label", "dangling"}));
  ES_REPLY_CHECK(call, filters.check_patterns("name"));
  ES_REPLY_TRY(const std::optional<bool> dangling, call, filters.flag("dangling"));
  volumes.list(Call::then<std::vector<Volume>>(call, [call, filters, dangling](const auto& all) {
    const VolumeUsers users(*call);
    Json list = Json::array();
    const auto add = [&](const Volume& volume, bool is_here) {
      // Scripts remove what is dangling, so that must be on this node.
      const bool is_dangling = is_here && !users.is_used(volume);
      if (dangling.value_or(is_dangling) == is_dangling &&
          filters.matches_pattern("name", volume.name) &&
          filters.matches_exactly("driver", kVolumeDriver) &&
          filters.matches_labels("label", volume.labels))
        list.push_back(volume_document(*call, volume, is_here));
    };
    // Each run of a job would add rows to the list. Whoever looks for them with a filter finds them.
    const bool has_filter = filters.has("name") || filters.has("label");
    const std::set<TaskId> omitted = has_filter ? std::set<TaskId>() : earlier_runs(*call);
    for (const Volume& volume : all) {
      if (!is_anonymous_volume_of(omitted, volume)) add(volume, true);
    }
    for (const std::string& name : other_volume_names(*call, all)) {
      if (!bound_nodes(*call, name, false).empty()) add(Volume{name, {}, {}}, false);
    }
    call->reply({{"Volumes", std::move(list)}, {"Warnings", nullptr}});
  }));
}

void publish_volume_event(const Call& call, const char* action, const std::string& name) {
  call.events.add({"volume", action, name, {{"driver", kVolumeDriver}}, call.system.now()});
}

void inspect_volume(const CallPtr& call, ports::Volumes& volumes) {
  volumes.find(call->argument(0), [call](const Result<Volume>& found) {
    if (!found.ok())
      return call->fail(with_volume_location(*call, call->argument(0), found.error()));
    Json document = volume_document(*call, *found);
    if (call->flag("record")) document["Record"] = json::write(found->record);  // for a backup
    call->reply(document);
  });
}

Result<Volume> read_volume(const Call& call) {
  ES_TRY(const Json body, call.body());
  ES_TRY(VolumeForm form, json::read_known<VolumeForm>(body));
  ES_CHECK(check_volume_driver(form.driver));
  ES_CHECK(check_labels(LabelPlace::kVolume, form.labels));
  if (form.labels.contains(kMirrorLabel) && call.cluster.tables() == nullptr)
    return precondition("only a manager can order a mirror; create the volume without the label " +
                        std::string(kMirrorLabel) +
                        ", and add it with `edgeswarm volume update` on a manager");
  if (const Json* spec = json::find_member(body, "ClusterVolumeSpec");
      spec != nullptr && !json::is_empty(*spec))
    return unsupported("cluster volumes are not supported yet");
  if (form.name.empty()) {
    for (const char random : call.system.random_bytes(64))
      form.name += "0123456789abcdef"[random & 15];
    form.labels[kAnonymousLabel] = "";
  }
  return Volume{std::move(form.name), std::move(form.labels), std::move(form.options)};
}

void create_volume(const CallPtr& call, ports::Volumes& volumes) {
  ES_REPLY_TRY(Volume volume, call, read_volume(*call));
  volumes.create(std::move(volume), Call::then<Volume>(call, [call](const Volume& created) {
                   publish_volume_event(*call, "create", created.name);
                   call->reply(volume_document(*call, created), 201);
                 }));
}

bool is_known_as_old_copy(const Backends& backends, const std::string& name) {
  const state::Tables* tables = backends.cluster.tables();
  if (tables == nullptr) return false;
  for (const auto& copy : tables->copies_named(name)) {
    if (copy->set_aside && copy->state != CopyState::kAbandoned) return true;
  }
  return false;
}

void remove_volume(const CallPtr& call, ports::Volumes& volumes) {
  volumes.find(call->argument(0), [call](const Result<Volume>& found) {
    const std::string& name = call->argument(0);
    if (!found.ok() && found.error().code == Errc::kNotFound) {
      if (is_known_as_old_copy(*call, name) && !bound_nodes(*call, name, false).empty())
        return submit_for_status(
            call, orchestrator::UpdateVolume{.name = name, .labels = {}, .discards = true}, 204);
      return call->flag("force") ? call->reply_empty(204)
                                 : call->fail(with_volume_location(*call, name, found.error()));
    }
    // Its task waits for it, and `volume abandon` takes only named volumes.
    const bool is_missing = found.ok() && found->labels.contains(kAnonymousLabel) &&
                            found->labels.contains(ports::kMissingVolumeLabel);
    const VolumeUsers users(*call);
    const Volume volume = found.ok() ? *found : Volume{name, {}, {}};
    if (const auto user = users.of(volume); user && !is_missing)
      return call->fail(
          {Errc::kConflict, "remove " + name + ": volume is in use - [" + user->to_string() + "]"});
    if (const std::string service = users.service_of(volume);
        !service.empty() && !is_missing && !call->flag("force"))
      return call->fail(
          {Errc::kConflict, "remove " + name + ": volume is in use by service " + service +
                                ", which has no task here now; to lose its data, add --force"});
    if (const state::Tables* const tables = call->cluster.tables()) {
      ES_REPLY_CHECK(call, state::check_not_replacement(state::Draft(*tables), name,
                                                        call->membership.status().node));
    }
    call->log.info("deleting volume", {{"volume", name}, {"reason", "requested by a client"}});
    call->storage.volumes()->remove({name}, Call::then<uint64_t>(call, [call](uint64_t) {
                                      publish_volume_event(*call, "destroy", call->argument(0));
                                      call->reply_empty(204);
                                    }));
  });
}

// Under Compose, a project's directory is no volume, so no prune takes the data that is in it.
void prune_all_but(const CallPtr& call, std::vector<std::string> names,
                   const std::vector<std::string>& kept) {
  // A task may have come while the node has read the volumes.
  const VolumeUsers users(*call);
  std::erase_if(names, [&](const std::string& name) {
    return std::ranges::contains(kept, name) || users.is_used({name, {}, {}});
  });
  for (const std::string& name : names)
    call->log.info("deleting volume", {{"volume", name}, {"reason", "pruned by a client"}});
  call->storage.volumes()->remove(
      names, Call::then<uint64_t>(call, [call, names, kept](uint64_t freed) {
        for (const std::string& name : names) publish_volume_event(*call, "destroy", name);
        Json response{{"VolumesDeleted", names}, {"SpaceReclaimed", freed}};
        if (!kept.empty()) response["VolumesKept"] = kept;
        call->reply(response);
      }));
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
      const bool is_kept = users.is_used(volume) || !volume.options.empty() || volume.set_aside ||
                           filters.excludes(volume.labels);
      const bool is_meant = takes_named == true || volume.labels.contains(kAnonymousLabel);
      if (is_meant && !is_kept && filters.matches_labels("label", volume.labels))
        names.push_back(volume.name);
    }
    call->storage.volumes()->find_project_data(
        names, Call::then<std::vector<std::string>>(
                   call, [call, names](const auto& kept) { prune_all_but(call, names, kept); }));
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
    list.emplace_back(volume_document(backends, volume))["UsageData"]["RefCount"] =
        users.is_used(volume) ? 1 : 0;
  return list;
}

std::span<const Route> volume_routes() { return kVolumeRoutes; }

}  // namespace es::daemon::api
