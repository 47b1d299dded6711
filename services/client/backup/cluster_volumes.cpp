#include "services/client/backup/cluster_volumes.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/state/backup_groups.h"
#include "core/state/volume_bindings.h"
#include "services/client/backup/snapshot_writer.h"
#include "services/client/backup/summary.h"
#include "services/client/console/document.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client::backup {

namespace {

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
Status ClusterVolumes::copy_all(bool with_binds) {
  Copies copies;
  for (const CopyState state : {CopyState::kBound, CopyState::kUnbound}) {
    for (const auto& [id, copy] : tables_.rows<VolumeCopy>()) {
      const bool has_had_data =
          copy->exists() || copy->is_missing() || !copy->promoted_from.empty();
      if (copy->state != state || !has_had_data || copy->is_old_copy()) continue;
      if (copy->is_host_path() || (copy->has_options && !with_binds))
        console_.warn(skipped_volume_text(console_, part_for({copy})));
      else
        copies.push_back(copy);
    }
  }
  for (const Copies& group : state::backup_groups(tables_, copies)) ES_CHECK(copy_group(group));
  return {};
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
    const bool has_left = !earlier || earlier->state == CopyState::kAbandoned;
    if (found == 0 && has_left && copy.state == CopyState::kBound) found = number;
  }
  return found;
}

Result<Volume> ClusterVolumes::inspect(const Part& part, const VolumeCopy& copy) {
  if (copy.is_absent() && copy.fault != DiskFault::kReadOnly)
    return unavailable(copy.fault == DiskFault::kNone ? "it is missing on its node"
                                                      : "its disk has failed");
  const std::string path = "/volumes/" + path_escape(copy.name) + "?record=1";
  auto document = nodes_.engine_of(copy.node_id).get(path);
  while (!document.ok() && nodes_.should_retry(part, document.error()))
    document = nodes_.engine_of(copy.node_id).get(path);
  if (!document.ok()) return document.error();
  Volume volume{copy.name, {}, {{"o", text_at(*document, "/Options/o")}}};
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
    if (saved.is_bind && !volume->is_bind())
      console_.warn(skipped_volume_text(console_, part_for({group[i]})));
    else
      part.add_volume(std::move(saved));
  }
  if (part.volumes.empty()) return {};
  return copy_snapshot(part, std::ranges::all_of(group, &VolumeCopy::is_mirrored));
}

Status ClusterVolumes::copy_snapshot(const Part& part, bool prefers_mirror) {
  std::vector<std::string> others;
  for (size_t i = 1; i < part.volumes.size(); ++i) others.push_back(part.volumes[i].name);
  SnapshotWriter snapshot(out_, part);
  for (;;) {
    SnapshotRequest body(part, base_);
    http::ClientRequest request;
    request.method = "POST";
    request.target = "/edgeswarm/v1/volumes/" + path_escape(part.volumes.front().name) +
                     "/snapshot" +
                     query({{"with", joined_with(others, ",")},
                            {"node", part.node.to_string()},
                            {"prefer-mirror", prefers_mirror ? "1" : ""}});
    request.upload = [&] { return body.next(); };
    request.on_body = [&](std::string_view chunk) { return snapshot.write(chunk); };
    const auto response = nodes_.engine_of(nodes_.self()).request(std::move(request));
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
