#include "services/client/backup/cluster_volumes.h"

#include <algorithm>
#include <functional>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/state/backup_groups.h"
#include "core/state/data_use.h"
#include "core/state/volume_bindings.h"
#include "services/client/backup/snapshot_writer.h"
#include "services/client/backup/summary.h"
#include "services/client/console/document.h"
#include "services/client/engine/ssh_url.h"
#include "services/shared/json/response.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client::backup {

namespace {

constexpr int kMeasureTimeoutMs = 3'600'000;       // The node walks through all files.
constexpr uint64_t kMinReservedBytes = 256 << 10;  // The file must still get its end.

// The command replaces the label, so it repeats the service's other choices.
std::string label_command(const state::Tables& tables, const VolumeCopy& copy, const char* value) {
  const std::string name = copy.claims.empty() ? "SERVICE" : copy.claims.back().service;
  const state::Ref<Service> service = state::Draft(tables).service_by_name(name);
  const std::string label = service ? label_value(service->spec.labels, kBackupLabel) : "";
  std::string others;
  for (const std::string_view entry : split_nonempty(label, ',')) {
    if (trimmed(entry.substr(0, entry.rfind('='))) != copy.name) others.append(entry).append(",");
  }
  return "`edgeswarm service update --label-add " +
         shell_quoted(std::string(kBackupLabel) + "=" + others + copy.name + "=" + value) + " " +
         name + "`";
}

// The body of a request for a snapshot: the indexes that the base has for its volumes.
class SnapshotRequest final : public layers::ByteSource {
 public:
  SnapshotRequest(const Part& part, BackupReader* base) {
    for (const SavedVolume& volume : part.volumes) {
      if (volume.base_part == 0) continue;
      const ListedPart& listed = base->parts()[volume.base_part];
      sources_.push_back(base->open(listed, listed.end.ranges.at(volume.name)));
    }
    sources_.push_back(
        std::make_unique<layers::StringSource>(mirrors::frame({mirrors::Record::kCommit})));
  }

  Result<std::string_view> next() override {
    for (; !sources_.empty(); sources_.pop_front()) {
      ES_TRY(const std::string_view chunk, sources_.front()->next());
      if (!chunk.empty()) return chunk;
    }
    return std::string_view();
  }

 private:
  std::deque<std::unique_ptr<layers::ByteSource>> sources_;
};

bool is_readable(const state::Ref<VolumeCopy>& copy) {
  return !copy->is_absent() || copy->fault == DiskFault::kReadOnly;
}

}  // namespace

// Bound copies come first, so that a restore gives them the first choice of a node.
ClusterVolumes::Copies ClusterVolumes::choose_copies() const {
  const state::Draft draft(tables_);
  Copies copies;
  for (const CopyState state : {CopyState::kBound, CopyState::kUnbound, CopyState::kExempt}) {
    for (const auto& [id, copy] : tables_.rows<VolumeCopy>()) {
      const bool has_had_data =
          copy->exists() || copy->is_missing() || !copy->promoted_from.empty();
      if (copy->state != state || !has_had_data || copy->is_old_copy()) continue;
      const std::string why = state::why_not_saved(draft, *copy);
      if (why.empty())
        copies.push_back(copy);
      else if (is_worth_listing(draft, *copy))
        list_omitted(*copy, why);
    }
  }
  for (const state::Ref<VolumeCopy>& copy : global_directories_) {
    if (const std::string why = state::why_not_saved(draft, *copy); why.empty())
      copies.push_back(copy);
    else
      list_omitted(*copy, why);
  }
  for (const std::string& text : omitted_mount_texts(tables_))
    console_.warn(paragraph(console_, text));
  return copies;
}

void ClusterVolumes::list_omitted(const VolumeCopy& copy, const std::string& why) const {
  console_.warn(paragraph(console_, omitted_text(tables_, copy, why)));
}

std::string ClusterVolumes::backups_directory_on(NodeId node) const {
  return node == (selection_.node.empty() ? nodes_.self() : selection_.node) ? selection_.directory
                                                                             : "";
}

Result<schema::DirectorySize> ClusterVolumes::measure(const Copies& one) {
  const VolumeCopy& copy = *one.front();
  if (copy.is_absent()) return unavailable("it is missing on its node");
  http::ClientRequest request;
  request.target = "/edgeswarm/v1/volumes/" + path_escape(copy.name) + "/size" +
                   query({{"node", copy.node_id.to_string()},
                          {"backups", backups_directory_on(copy.node_id)},
                          {"optional", is_global(copy) ? "1" : ""}});
  request.timeout_ms = kMeasureTimeoutMs;
  auto response = nodes_.engine_of(nodes_.self()).request(request);
  while (!response.ok() && nodes_.should_retry(part_for(one), response.error()))
    response = nodes_.engine_of(nodes_.self()).request(request);
  ES_CHECK(response);
  return read_as<schema::DirectorySize>(json::parse_response(response->body));
}

// A global service runs on every board that there is, so one that is away must not spoil each backup.
// Returns an empty text if the error makes the backup incomplete.
std::string ClusterVolumes::why_not_reached(const VolumeCopy& copy, const Error& error) const {
  if (!is_global(copy)) return {};
  if (error.reason == Reason::kNodeTimeout) return "its board does not answer";
  const bool is_in_use = std::ranges::any_of(
      state::tasks_using(state::Draft(tables_), copy),
      [](const state::Ref<Task>& task) { return task->status.state == TaskState::kRunning; });
  return error.code == Errc::kNotFound && !is_in_use ? "it does not exist there" : "";
}

bool ClusterVolumes::takes_large(const VolumeCopy& copy) const {
  return (is_global(copy)       ? selection_.takes_large_global_directories
          : copy.is_host_path() ? selection_.takes_large_directories
                                : selection_.takes_large_volumes) ||
         state::backup_choice(state::Draft(tables_), copy) == true;
}

Status ClusterVolumes::measure_all(Copies& directories) {
  std::vector<std::string> undecided;
  for (const state::Ref<VolumeCopy>& copy : std::exchange(directories, {})) {
    const Result<schema::DirectorySize> size = measure({copy});
    const std::string why = size.ok() ? size->not_saved : why_not_reached(*copy, size.error());
    if (!why.empty()) {
      list_omitted(*copy, why);
    } else if (!size.ok()) {
      ES_CHECK(out_.add_failed_part(part_for({copy}), size.error().message));
    } else if (size->size_bytes > kMaxUnaskedBackupBytes && !takes_large(*copy)) {
      undecided.push_back(part_for({copy}).title() + " (" + human_size(size->size_bytes) +
                          "); choose with " + label_command(tables_, *copy, "true") +
                          ", or with false");
    } else {
      for (const std::string& path : std::exchange((sizes_[copy->id] = *size).network_mounts, {})) {
        VolumeCopy inner = *copy;
        inner.name = path;
        list_omitted(inner, "it is on a file server");
      }
      directories.push_back(copy);
    }
  }
  if (!undecided.empty()) outcome_.undecided = "lacks " + joined_with(undecided, "; and ");
  return {};
}

// Files that have changed in place do not show in this, so copy_snapshot() watches the room, too.
uint64_t ClusterVolumes::growth_bytes(const VolumeCopy& copy) const {
  const uint64_t bytes = sizes_.at(copy.id).size_bytes;
  const uint32_t number = base_part_of(copy);
  if (number == 0) return bytes;
  const std::vector<SavedVolume>& volumes = base_->parts()[number].part.volumes;
  const auto saved = std::ranges::find(volumes, copy.name, &SavedVolume::name);
  return saved == volumes.end() || !saved->directory
             ? 0
             : bytes - std::min(bytes, saved->directory->size_bytes);
}

// Returns the size of the volumes that are yet to be saved together with directories, unless the base has them.
uint64_t ClusterVolumes::new_volume_bytes(const std::vector<Copies>& groups) {
  if (!selection_.room_bytes) return 0;
  uint64_t bytes = 0;
  for (const Copies& group : groups) {
    for (const state::Ref<VolumeCopy>& copy : group) {
      if (!copy->has_options && base_part_of(*copy) == 0)
        bytes += measure({copy}).value_or({}).size_bytes;
    }
  }
  return bytes;
}

Status ClusterVolumes::note_lack_of_room(const state::Ref<VolumeCopy>& copy) {
  const Part part = part_for({copy});
  const std::string why = "its " + human_size(sizes_.at(copy->id).size_bytes) +
                          " do not fit; use a larger disk, or leave it out with " +
                          label_command(tables_, *copy, "false");
  outcome_.left_out +=
      (outcome_.left_out.empty() ? "lacks " : "; and ") + part.title() + ": " + why;
  outcome_.lacking_room.insert(part.title());
  return out_.add_failed_part(part, why);
}

// The small ones come first, so that a database on a second disk never gives way to films.
Status ClusterVolumes::keep_those_that_fit(Copies& directories, uint64_t volume_bytes) {
  std::ranges::stable_sort(directories, {},
                           [this](const auto& copy) { return growth_bytes(*copy); });
  uint64_t budget_bytes = room_bytes() - std::min(room_bytes(), reserved_bytes_ + volume_bytes);
  for (const state::Ref<VolumeCopy>& copy : std::exchange(directories, {})) {
    if (growth_bytes(*copy) > budget_bytes) {
      ES_CHECK(note_lack_of_room(copy));
      continue;
    }
    budget_bytes -= growth_bytes(*copy);
    directories.push_back(copy);
  }
  return {};
}

// A task's directories and volumes are of one instant, unless that fails. A directory must then not keep the
// rest out of the backup.
Status ClusterVolumes::copy_with_directories(const Copies& group) {
  ES_CHECK(copy_group(group));
  const ListedPart& last = out_.parts().back();
  Copies members = group;
  std::erase_if(members, [&](const state::Ref<VolumeCopy>& copy) {
    return std::ranges::count(last.part.volumes, copy->name, &SavedVolume::name) == 0;
  });
  if (std::exchange(has_overflowed_, false)) return leave_directories_out(members);
  if (!last.end.error.empty()) return copy_apart(std::move(members));
  for (const state::Ref<VolumeCopy>& copy : members) {
    if (!copy->has_options || !last.end.is_sound()) continue;
    if (!is_global(*copy)) outcome_.saved.push_back(copy->id);
    if (sizes_.at(copy->id).is_on_backups_disk) outcome_.on_its_disk.push_back(copy->name);
  }
  return {};
}

// The error of the group does not say which member is at fault. If the volumes can be saved, it is the only
// directory, which is not read again. The failed part stays, so the backup is incomplete in any case.
Status ClusterVolumes::copy_apart(Copies group) {
  const auto directories =
      std::ranges::stable_partition(group, std::not_fn(&VolumeCopy::has_options));
  if (directories.empty() || group.size() == 1) return {};
  std::ranges::stable_partition(directories, std::not_fn(&VolumeCopy::is_host_path));
  if (directories.size() < group.size()) ES_CHECK(copy_group({group.begin(), directories.begin()}));
  if (directories.size() == 1 && out_.parts().back().end.error.empty()) return {};
  for (const state::Ref<VolumeCopy>& copy : directories) ES_CHECK(copy_with_directories({copy}));
  return {};
}

// The volumes come first, so that the part that has overflowed names only directories in the end.
Status ClusterVolumes::leave_directories_out(const Copies& group) {
  const size_t overflowed = out_.parts().size() - 1;
  Copies ordinary = group;
  std::erase_if(ordinary, [](const state::Ref<VolumeCopy>& copy) { return copy->has_options; });
  if (!ordinary.empty()) ES_CHECK(copy_group(ordinary));
  for (const state::Ref<VolumeCopy>& copy : group) {
    if (copy->has_options) ES_CHECK(note_lack_of_room(copy));
  }
  outcome_.lacking_room.insert(out_.parts()[overflowed].part.title());
  return {};
}

// The directories come last, and leave room for two more files with all else. So they never cost the
// backup of a database, neither now nor in the next run.
Result<DirectoryOutcome> ClusterVolumes::copy_all(uint64_t first_room_bytes) {
  const Copies copies = choose_copies();
  Copies directories;
  std::ranges::copy_if(copies, std::back_inserter(directories), &VolumeCopy::has_options);
  ES_CHECK(measure_all(directories));
  std::vector<Copies> groups = state::backup_groups(tables_, copies);
  const auto keep_only_chosen = [&] {
    for (Copies& group : groups)
      std::erase_if(group, [&](const auto& one) {
        return one->has_options && std::ranges::count(directories, one) == 0;
      });
  };
  const auto copy_ordinary_groups = [&]() -> Status {
    keep_only_chosen();
    for (Copies& group : groups) {
      if (!group.empty() && std::ranges::none_of(group, &VolumeCopy::has_options))
        ES_CHECK(copy_group(std::exchange(group, {})));
    }
    return {};
  };
  ES_CHECK(copy_ordinary_groups());
  reserved_bytes_ =
      kMinReservedBytes + 2 * (first_room_bytes - std::min(first_room_bytes, room_bytes()));
  ES_CHECK(keep_those_that_fit(directories, new_volume_bytes(groups)));
  ES_CHECK(copy_ordinary_groups());
  std::erase_if(groups, [](const Copies& group) { return group.empty(); });
  std::ranges::stable_sort(groups, {}, [this](const Copies& group) {
    uint64_t bytes = 0;
    for (const state::Ref<VolumeCopy>& copy : group)
      bytes += copy->has_options ? growth_bytes(*copy) : 0;
    return bytes;
  });
  for (const Copies& group : groups) ES_CHECK(copy_with_directories(group));
  return std::move(outcome_);
}

Part ClusterVolumes::part_for(const Copies& group) const {
  Part part{PartKind::kVolumes, "", group.front()->node_id,
            state::hostname_of(state::Draft(tables_), *group.front()), console_.now()};
  for (const state::Ref<VolumeCopy>& copy : group)
    part.add_volume({copy->name, {}, copy->has_options, base_part_of(*copy)});
  return part;
}

// An index has the names of files, and hashes of their data. So a node gets the index of another
// node's volume only if the cluster has made it that volume's successor.
uint32_t ClusterVolumes::base_part_of(const VolumeCopy& copy) const {
  uint32_t found = 0;
  for (uint32_t number = 1; base_ != nullptr && number < base_->parts().size(); ++number) {
    const ListedPart& listed = base_->parts()[number];
    if (listed.part.kind != PartKind::kVolumes || !listed.end.ranges.contains(copy.name)) continue;
    if (listed.part.node == copy.node_id) return number;
    const auto earlier = state::copy_on(state::Draft(tables_), copy.name, listed.part.node);
    const auto is_that_one = [&](const state::Ref<VolumeCopy>& one) {
      return one->name == copy.name && one->node_id == listed.part.node;
    };
    const bool has_left = earlier ? earlier->state == CopyState::kAbandoned
                                  : std::ranges::none_of(global_directories_, is_that_one);
    if (found == 0 && has_left && copy.state == CopyState::kBound) found = number;
  }
  return found;
}

Result<Volume> ClusterVolumes::inspect(const Part& part, const VolumeCopy& copy) {
  if (copy.is_absent() && copy.fault != DiskFault::kReadOnly)
    return unavailable(copy.fault == DiskFault::kNone ? "it is missing on its node"
                                                      : "its disk has failed");
  if (copy.is_host_path()) return Volume{copy.name, {}, {}};
  const std::string path = "/volumes/" + path_escape(copy.name) + "?record=1";
  auto document = nodes_.engine_of(copy.node_id).get(path);
  while (!document.ok() && nodes_.should_retry(part, document.error()))
    document = nodes_.engine_of(copy.node_id).get(path);
  if (!document.ok()) return document.error();
  Volume volume{copy.name, {}, {}};
  for (const auto& [key, value] : value_at(*document, "/Options").items())
    volume.options[key] = text_of(value);
  for (const auto& [key, value] : value_at(*document, "/Labels").items())
    volume.labels[key] = text_of(value);
  volume.record = read_as<CopyRecord>(value_at(*document, "/Record")).value_or({});
  return volume;
}

std::string ClusterVolumes::mirror_advice(const Copies& group) const {
  std::vector<std::string> commands;
  for (const state::Ref<VolumeCopy>& copy : group) {
    const VolumeMirror* const mirror = state::newest_mirror(*copy);
    if (const auto holder = mirror != nullptr ? tables_.node(mirror->node_id) : nullptr)
      commands.push_back("`edgeswarm volume export --mirror " + copy->name + " FILE` on " +
                         holder->description.hostname);
  }
  return commands.empty() ? "" : "; to save its mirror, run " + joined_with(commands, ", and ");
}

// The others of a group are still of one instant, and may be all that is left of their data.
Status ClusterVolumes::copy_group(Copies group) {
  const auto absent = std::ranges::stable_partition(group, is_readable);
  if (!absent.empty() && absent.size() < group.size()) {
    ES_CHECK(copy_together({absent.begin(), absent.end()}));
    group.erase(absent.begin(), absent.end());
  }
  for (;;) {
    const size_t count = out_.parts().size();
    ES_CHECK(copy_together(group));
    const std::string error = out_.parts().size() > count ? out_.parts().back().end.error : "";
    const auto is_at_fault = [&](const state::Ref<VolumeCopy>& copy) {
      return error.find(mirrors::unreadable_volume_text(copy->name)) != error.npos;
    };
    if (std::erase_if(group, is_at_fault) == 0 || group.empty()) return {};
  }
}

Status ClusterVolumes::copy_together(const Copies& group) {
  const Part whole = part_for(group);
  Part part{whole.kind, "", whole.node, whole.hostname, whole.read_at};
  for (size_t i = 0; i < group.size(); ++i) {
    const Result<Volume> volume = inspect(whole, *group[i]);
    if (!volume.ok())
      return out_.add_failed_part(whole, volume.error().message + mirror_advice(group));
    SavedVolume saved = whole.volumes[i];
    saved.labels = volume->labels;
    saved.record = volume->record;
    saved.options = volume->options;
    if (saved.is_bind) saved.directory = sizes_.at(group[i]->id);
    part.add_volume(std::move(saved));
  }
  return copy_snapshot(part, std::ranges::all_of(group, &VolumeCopy::is_mirrored));
}

Status ClusterVolumes::copy_snapshot(const Part& part, bool prefers_mirror) {
  std::vector<std::string> others;
  for (size_t i = 1; i < part.volumes.size(); ++i)
    others.push_back(http::percent_encode(part.volumes[i].name));
  const bool has_directory = std::ranges::any_of(part.volumes, &SavedVolume::is_bind);
  SnapshotWriter snapshot(out_, part);
  for (;;) {
    SnapshotRequest body(part, base_);
    http::ClientRequest request;
    request.method = "POST";
    request.target = "/edgeswarm/v1/volumes/" + path_escape(part.volumes.front().name) +
                     "/snapshot" +
                     query({{"with", joined_with(others, ",")},
                            {"node", part.node.to_string()},
                            {"backups", has_directory ? backups_directory_on(part.node) : ""},
                            {"prefer-mirror", prefers_mirror ? "1" : ""}});
    request.upload = [&] { return body.next(); };
    request.on_body = [&](std::string_view chunk) {
      has_overflowed_ = has_directory && room_bytes() < reserved_bytes_ + chunk.size();
      return !has_overflowed_ && snapshot.write(chunk);
    };
    const auto response = nodes_.engine_of(nodes_.self()).request(std::move(request));
    if (has_overflowed_) return snapshot.finish(over_limit("the disk of the backup is full"), {});
    if (response.ok()) break;
    if (snapshot.has_begun()) return snapshot.finish(response.error(), {});
    if (!std::exchange(prefers_mirror, false) && !nodes_.should_retry(part, response.error()))
      return snapshot.finish(response.error(), {});
  }
  const Result<std::string> damage = known_damage(part);
  return damage.ok() ? snapshot.finish({}, *damage) : snapshot.finish(damage.error(), {});
}

// The cluster is asked after the snapshot, because the pass before it may have found the damage.
Result<std::string> ClusterVolumes::known_damage(const Part& part) const {
  EngineClient engine = nodes_.engine_of(nodes_.self());
  engine.set_accepts_stale(true);
  for (const SavedVolume& volume : part.volumes) {
    ES_TRY(const auto copies,
           read_as<std::vector<schema::VolumeOverview>>(
               engine.get("/edgeswarm/v1/volumes/" + path_escape(volume.name) + "/copies")));
    for (const schema::VolumeOverview& copy : copies) {
      if (copy.node_id != part.node) continue;
      if (copy.present_damage) return *copy.present_damage;
      if (copy.is_absent && copy.fault && copy.fault != DiskFault::kReadOnly)
        return "the disk of " + copy.node + " " + disk_fault_text(*copy.fault);
    }
  }
  return std::string();
}

}  // namespace es::client::backup
