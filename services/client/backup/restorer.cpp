#include "services/client/backup/restorer.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "core/model/manager_policy.h"
#include "core/model/unlock_key.h"
#include "core/state/change.h"
#include "core/state/draft.h"
#include "core/state/image_catalog.h"
#include "core/state/volume_bindings.h"
#include "core/wire/codec.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/layers/layer_store.h"
#include "services/client/backup/saved_volumes.h"
#include "services/client/backup/summary.h"
#include "services/client/backup/volume_restore.h"
#include "services/client/console/document.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/unlock_key.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/time_text.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/restore.h"

namespace es::client::backup {

namespace {

constexpr const char* kRestoreTarget = "/edgeswarm/v1/restore";
// For a node to report to the leader. Above node::kVolumeListTimeout.
constexpr Duration kReportTimeout = seconds(30);

// The clock of the machine that has made the backup may have been this far ahead.
constexpr Duration kMaxBackupClockLead = minutes(1);

Error board_is_member() {
  return precondition(
      "this board is in a cluster; to give its services the data of the backup, run `edgeswarm "
      "volume restore FILE VOLUME...`; to replace the cluster, restore on a fresh board, or run "
      "`edgeswarm leave` first");
}

// Two backups of an idle cluster have the same state, but not the same time.
std::string identity_of(const BackupReader& file) {
  return layers::digest_of(wire::encode(file.parts().front().part) + file.state());
}

Result<std::string> state_with_identity(state::Tables tables, const BackupReader& file) {
  state::Draft draft(tables);
  Cluster cluster = *tables.cluster();
  cluster.feature_level = kFeatureLevel;  // The daemon refuses a client of a lower level.
  cluster.restored_from = identity_of(file);
  // A token may have been rotated since the backup, because it had leaked.
  cluster.join_secrets = {crypto::random_bytes(identity::kSecretBytes),
                          crypto::random_bytes(identity::kSecretBytes)};
  draft.put(std::move(cluster));
  const state::Change change{{}, tables.cluster()->time_floor, draft.take_actions()};
  if (const auto refused = tables.apply(tables.index() + 1, change).refused) return *refused;
  return tables.snapshot();
}

// Returns nothing if the board is in no cluster.
Result<std::optional<schema::RestoreProgress>> earlier_restore(EngineClient engine) {
  ES_TRY(const Json info, engine.get("/info"));
  if (text_at(info, "/Swarm/LocalNodeState") == "inactive") return {std::nullopt};
  const auto status = read_as<schema::RestoreProgress>(engine.get(kRestoreTarget));
  if (!status.ok() || (!status->is_in_progress && status->backup.empty())) return board_is_member();
  return {*status};
}

// Some programs delete data that seems to be from the future, as VictoriaMetrics 1.145 does.
Status check_clock(EngineClient engine, WallTime backup_time) {
  ES_TRY(const Json info, engine.get("/info"));
  const Result<WallTime> now = json::parse_rfc3339(text_at(info, "/SystemTime"));
  if (!now.ok() || *now + kMaxBackupClockLead >= backup_time) return {};
  const auto text = [](WallTime time) { return json::rfc3339(time).substr(0, 19) + "Z"; };
  return precondition("the board's clock shows " + text(*now) + ", but the backup is of " +
                      text(backup_time) +
                      ", and some programs delete data from the future; set the clock there with "
                      "`sudo date -s 'YYYY-MM-DD HH:MM'`, or add --ignore-clock if it is right");
}

// An earlier daemon would take the state, and then fail at the first volume.
Status check_daemon_version(EngineClient engine) {
  ES_TRY(const Json info, engine.get("/info"));
  const std::string version = text_at(info, "/ServerVersion");
  if (!is_older_version(version, kFirstUnstatedVersion)) return {};
  return precondition("the board's edgeswarm " + version +
                      " is older than this client, and the board is unchanged; install this "
                      "client's package on it, or copy the backup to the board and run `sudo "
                      "edgeswarm restore` there");
}

Result<bool> is_locked(EngineClient engine) {
  ES_TRY(const Json info, engine.get("/info"));
  return text_at(info, "/Swarm/LocalNodeState") == "locked";
}

// One volume of a group in the backup.
struct ListedVolume {
  const ListedPart& listed;
  const SavedVolume& saved;

  std::string title() const {
    return (saved.name.starts_with('/') ? "directory " : "volume ") + saved.name + " of " +
           listed.part.hostname;
  }
  // Returns a name for a second volume with this data.
  std::string other_name(const char* mark) const { return other_name_of(listed.part, saved, mark); }
};

// Notes a failure to read the file, which ends the restore even with --keep-going.
class WatchedSource final : public layers::ByteSource {
 public:
  WatchedSource(std::unique_ptr<layers::ByteSource> source, Status& read)
      : source_(std::move(source)), read_(read) {}

  Result<std::string_view> next() override {
    auto chunk = source_->next();
    if (!chunk.ok()) read_ = chunk.error();
    return chunk;
  }

 private:
  const std::unique_ptr<layers::ByteSource> source_;
  Status& read_;
};

class Restorer {
 public:
  Restorer(const Console& console, const std::string& endpoint, const RestoreOptions& options,
           const state::Tables& tables, BackupReader& file, bool has_finished)
      : console_(console),
        endpoint_(endpoint),
        options_(options),
        tables_(tables),
        catalog_(tables),
        file_(file),
        has_finished_(has_finished) {}

  Status send_state(const std::string& state) const;
  Status print_tokens() const;
  Status run();

 private:
  Status replace_lost_nodes();
  Status stand_in_for_only_lost_node(const Json& info);
  void advise_role(const Node& old, const Json& node) const;
  Status restore_part(const ListedPart& listed);
  Status finish(const Cluster& cluster);
  Status report_waiting() const;
  Result<schema::RestorePlan> plan_volume(const ListedVolume& volume);
  Status measure_volumes(NodeId node);
  void note_waiting(const ListedVolume& volume, const std::string& reason);
  // Each request has its own connection, because the daemon closes one that is idle.
  EngineClient engine() const { return EngineClient(endpoint_); }
  void say(const std::string& text) const { console_.out(paragraph(console_, text)); }
  void warn(const std::string& text) const {
    console_.warn(paragraph(console_, "WARNING: " + text));
  }
  Status await_survivors();
  CopyRecord saved_record(const ListedVolume& volume) const;
  RestoreSource source_of(const ListedVolume& volume);
  // With another name than the saved one, the new volume is set aside as a copy of that one.
  Status import_volume(const ListedVolume& volume, const std::string& name,
                       const std::string& node);
  Status use_newer_mirror(const ListedVolume& volume, const schema::RestorePlan& plan);
  Status restore_images(const ListedPart& listed);
  Status restore_volume(const ListedVolume& volume);
  Status restore_global_directory(const ListedVolume& volume);
  Status import_beside(const ListedVolume& volume, const std::string& reason);
  // Returns the failure to restore `title`, unless the restore keeps going.
  Status check_restored(const std::string& title, const Status& restored) const;

  const Console& console_;
  const std::string& endpoint_;
  const RestoreOptions& options_;
  const state::Tables& tables_;        // of the backup
  const state::ImageCatalog catalog_;  // likewise
  BackupReader& file_;
  const bool has_finished_;  // an earlier run has, so only the volumes that wait are left
  Status read_;              // of the file
  std::map<NodeId, std::string>
      successors_;  // the IDs of the new boards, by those of the lost ones
  std::map<NodeId, std::map<std::string, int64_t>> size_bytes_;  // of the volumes of lost nodes
  std::set<std::string> awaited_boards_;                         // those whose volumes wait
  bool has_found_work_ = false;
  bool has_waited_ = false;
  bool is_incomplete_ = false;
  std::vector<std::string> survivors_;  // the volumes of the current group that a board still has
  std::string imported_beside_;  // These are the pairs of `volume restore` for the present part.
  // Those that a board has in an older state than the backup, by its ID. They are replaced together.
  std::map<std::string, std::vector<RestoreSource>> outdated_;
};

Status Restorer::send_state(const std::string& state) const {
  say("Checking that no manager of the cluster answers...");
  layers::StringSource source(state);
  http::ClientRequest request;
  request.method = "POST";
  request.target = kRestoreTarget + query({{"advertise", options_.advertise_address},
                                           {"listen", options_.listen_address},
                                           {"data-path", options_.data_path}});
  request.upload = [&source] { return source.next(); };
  ES_CHECK(engine().request(std::move(request)));
  say("This node is now the only manager.");
  return {};
}

// The new leader takes a moment for its first commit.
Status Restorer::print_tokens() const {
  Result<Json> cluster = engine().get("/swarm");
  for (Polling poll(kReportTimeout); !cluster.ok() && poll.next();)
    cluster = engine().get("/swarm");
  ES_CHECK(cluster);
  say("The join tokens are new. Surviving boards need none, but a prepared card needs one as its "
      "join-token in edgeswarm.conf.");
  console_.out("  worker:  " + text_at(*cluster, "/JoinTokens/Worker") +
               "\n  manager: " + text_at(*cluster, "/JoinTokens/Manager") + "\n");
  return {};
}

// A board that comes later keeps its volumes only if no task has opened the restored ones by then.
Status Restorer::await_survivors() {
  if (std::exchange(has_waited_, true) || has_finished_) return {};
  say("Waiting up to " + go_duration(options_.survivor_timeout) + " for surviving boards...");
  for (Polling poll(options_.survivor_timeout + kReportTimeout); poll.next();) {
    ES_TRY(const auto status, read_as<schema::RestoreProgress>(engine().get(kRestoreTarget)));
    const std::vector<std::string>& found = status.confirmed;
    const std::vector<std::string>& lost = status.unconfirmed;
    const bool is_ready = status.is_self_confirmed;
    if (!is_ready || (!lost.empty() && poll.elapsed() < options_.survivor_timeout)) continue;
    if (!found.empty()) say("Found: " + joined_with(found, ", "));
    if (!lost.empty()) say("Not found: " + joined_with(lost, ", "));
    return {};
  }
  return Error{Errc::kTimeout, "this node does not report its volumes; see its log"};
}

// A backup of an earlier version has no records, so its tables stand in. They have no stamp.
CopyRecord Restorer::saved_record(const ListedVolume& volume) const {
  CopyRecord record = volume.saved.record;
  const auto copy =
      state::copy_on(state::Draft(tables_), volume.saved.name, volume.listed.part.node);
  if (copy && record.lineage.data == 0) {
    record = completed_by(record, record_of(*copy));
    record.lineage.stamp = 0;
  }
  record.lineage.is_opened = false;
  return record;
}

RestoreSource Restorer::source_of(const ListedVolume& volume) {
  const auto open = [this, volume]() -> Result<std::unique_ptr<layers::ByteSource>> {
    ES_TRY(auto archive, open_volume(file_, volume.listed, volume.saved, ArchiveForm::kForImport));
    return {std::make_unique<WatchedSource>(std::move(archive), read_)};
  };
  return {volume.saved.name, volume.saved.labels, open, saved_record(volume),
          place_of(tables_, volume.listed.part, volume.saved)};
}

Status Restorer::import_volume(const ListedVolume& volume, const std::string& name,
                               const std::string& node) {
  ES_TRY(const std::string note, import_source(endpoint_, source_of(volume), name, node));
  if (!note.empty()) say(note + ".");
  return {};
}

// The promotion takes the other volumes of its tasks along. A board reports before it has a session.
Status Restorer::use_newer_mirror(const ListedVolume& volume, const schema::RestorePlan& plan) {
  const std::string& hostname = plan.hostname;
  for (Polling poll(kReportTimeout); poll.next();) {
    if (text_at(engine().get("/nodes/" + plan.node).value_or(Json()), "/Status/State") == "ready")
      break;
  }
  ES_CHECK(engine().post("/edgeswarm/v1/volumes/" + path_escape(volume.saved.name) + "/promote" +
                         query({{"from", volume.listed.part.node.to_string()}})));
  say("The mirror of " + volume.title() + " on " + hostname +
      " is newer than the backup, and takes over.");
  survivors_.push_back(volume.saved.name);
  return import_beside(volume, hostname + " has a newer copy");
}

// The cluster works without this copy, so a card without room for it does not stop the restore.
Status Restorer::import_beside(const ListedVolume& volume, const std::string& reason) {
  if (has_finished_) return {};
  const std::string name = volume.other_name(".restored-");
  const Status imported = import_volume(volume, name, "");
  const bool is_there = imported.ok() || imported.error().code == Errc::kConflict;
  if (is_there && !volume.saved.is_bind) imported_beside_ += " " + name + " " + volume.saved.name;
  if (is_there)
    say("The backup's copy of " + volume.title() + " is on this node as volume " + name + ": " +
        reason + ".");
  else
    warn("cannot import " + volume.title() + " (" + imported.error().message +
         "), and it is not needed: " + reason + "; `edgeswarm backup extract` gets it");
  return {};
}

// A name may get the labels of a board, but never its role.
void Restorer::advise_role(const Node& old, const Json& node) const {
  const std::string& name = old.description.hostname;
  const bool is_candidate =
      text_at(node, (std::string("/Spec/Labels/") + kManagerCandidateLabel).c_str()) == "true";
  if (text_at(node, "/Spec/Role") == "manager" || is_candidate) return;
  if (is_manager_candidate(old.spec.labels))
    say("The old " + name + " could become a manager. If you trust the new one, run " +
        "`edgeswarm node update --label-add " + kManagerCandidateLabel + "=true " + name + "`.");
  else if (old.spec.role == NodeRole::kManager)
    say("The old " + name + " was a manager. If you trust the new one, run " +
        "`edgeswarm node promote " + name + "`.");
}

Status Restorer::replace_lost_nodes() {
  ES_TRY(const Json info, engine().get("/info"));
  for (const auto& [id, old] : tables_.rows<Node>()) {
    const std::string& name = old->description.hostname;
    const auto replaced = engine().post(kRestoreTarget + ("/nodes/" + id.to_string()),
                                        json::write(schema::LostNode{name, old->spec.labels}));
    if (!replaced.ok() && replaced.error().code == Errc::kNotFound) continue;
    ES_CHECK(replaced);
    const std::string& new_id = successors_[id] = text_at(*replaced, "/ID");
    if (new_id == text_at(info, "/Swarm/NodeID")) continue;
    has_found_work_ = true;
    say("The new board " + name + " has the name and the labels of the old one.");
    ES_TRY(const Json node, engine().get("/nodes/" + new_id));
    advise_role(*old, node);
    if (const auto lost = engine().get("/nodes/" + id.to_string()); lost.ok())
      say("If the old one is gone for good, run `edgeswarm node rm " +
          text_at(*lost, "/Description/Hostname") + "`.");
  }
  return stand_in_for_only_lost_node(info);
}

// If only one board is lost, a manager with a new name can be meant for no other. So it gets what belongs to
// that board: the directories of global services, and the stacks that run in place. It gets no labels.
Status Restorer::stand_in_for_only_lost_node(const Json& info) {
  ES_TRY(const auto status, read_as<schema::RestoreProgress>(engine().get(kRestoreTarget)));
  std::vector<NodeId> lost;
  for (const auto& [id, old] : tables_.rows<Node>()) {
    if (std::ranges::count(status.confirmed, old->description.hostname) == 0) lost.push_back(id);
  }
  if (lost.size() != 1 || !successors_.empty()) return {};
  if (!has_finished_) {
    const auto replaced = engine().post(kRestoreTarget + ("/nodes/" + lost[0].to_string()),
                                        json::write(schema::LostNode{text_at(info, "/Name"), {}}));
    if (!replaced.ok())
      return replaced.error().code == Errc::kNotFound ? Status() : replaced.error();
  }
  successors_[lost[0]] = text_at(info, "/Swarm/NodeID");
  return {};
}

Status Restorer::measure_volumes(NodeId node) {
  std::map<std::string, int64_t>& sizes = size_bytes_[node];
  for (const ListedPart& listed : file_.parts()) {
    if (listed.part.node != node || !listed.end.is_sound()) continue;
    for (const SavedVolume& saved : listed.part.volumes) {
      if (saved.is_bind) continue;  // It does not go to the disk of the volumes.
      ES_TRY(const auto archive, open_volume(file_, listed, saved));
      for (;;) {
        ES_TRY(const std::string_view chunk, archive->next());
        if (chunk.empty()) break;
        sizes[saved.name] += static_cast<int64_t>(chunk.size());
      }
    }
  }
  return {};
}

// Measuring reads the data once more, so it is left out while no volume of the board is needed.
Result<schema::RestorePlan> Restorer::plan_volume(const ListedVolume& volume) {
  const Part& part = volume.listed.part;
  const bool is_measured = size_bytes_.contains(part.node);
  schema::RestoreQuery request{part.node, part.hostname, {}};
  for (const SavedVolume& saved : part.volumes)
    request.saved[saved.name] = saved_record({volume.listed, saved}).lineage;
  if (is_measured) request.size_bytes = size_bytes_.at(part.node);
  ES_TRY(const auto plan,
         read_as<schema::RestorePlan>(engine().post(
             kRestoreTarget + ("/volumes/" + path_escape(volume.saved.name)) + "/plan",
             json::write(request))));
  if (is_measured || plan.is_done) return plan;
  read_ = measure_volumes(part.node);
  ES_CHECK(read_);
  return plan_volume(volume);
}

void Restorer::note_waiting(const ListedVolume& volume, const std::string& reason) {
  awaited_boards_.insert(volume.listed.part.hostname);
  warn(volume.title() + " waits for a board: " + reason);
}

// No row says whether an earlier run has restored it. So a later run fills only an empty directory, and makes
// no further copy.
Status Restorer::restore_global_directory(const ListedVolume& volume) {
  const Part& part = volume.listed.part;
  const auto successor = successors_.find(part.node);
  if (successor == successors_.end())
    return import_beside(volume, "it belongs to its board; if that is lost, join a new one named " +
                                     part.hostname + ", and run this command again");
  RestoreSource source = source_of(volume);
  if (has_finished_) source.place->beside.clear();
  ES_TRY(const std::string note, import_source(endpoint_, source, source.name, successor->second));
  has_found_work_ = has_found_work_ || note.empty();
  say(note.empty() ? "Restored " + volume.title() + "."
                   : "On " + part.hostname + ", " + note + ".");
  return {};
}

Status Restorer::restore_volume(const ListedVolume& volume) {
  const Part& part = volume.listed.part;
  if (is_global_directory(tables_, part, volume.saved)) return restore_global_directory(volume);
  if (volume.saved.is_bind && !volume.saved.directory)
    return import_beside(volume, "copy it to its directory yourself");
  const auto plan = plan_volume(volume);
  if (!plan.ok() && plan.error().code != Errc::kConflict) return plan.error();
  if (!plan.ok()) {
    survivors_.push_back(volume.saved.name);
    return import_beside(volume, plan.error().message);
  }
  if (plan->is_done) {
    say("Restored " + volume.title() + " before.");
    return {};
  }
  has_found_work_ = true;
  if (plan->has_newer_mirror) return use_newer_mirror(volume, *plan);
  if (plan->has_older_copy) {
    outdated_[plan->node].push_back(source_of(volume));
    say(plan->hostname + " has an older state of " + volume.title() +
        " than the backup; that is set aside.");
    return {};
  }
  if (!plan->wait_reason.empty()) {
    note_waiting(volume, plan->wait_reason);
    return {};
  }
  const std::string& node = plan->node;
  // An import that was never bound does not say from which replica it is.
  const bool is_ambiguous =
      plan->is_imported && std::ranges::any_of(file_.parts(), [&](const ListedPart& other) {
        return std::ranges::count(other.part.volumes, volume.saved.name, &SavedVolume::name) > 0 &&
               other.part.node != part.node;
      });
  if (node.empty() || is_ambiguous) {
    const std::string name = volume.other_name(".from-");
    RestoreSource source = source_of(volume);
    source.name = name;
    source.labels.clear();
    source.record = {};
    source.place.reset();
    const auto imported = import_source(endpoint_, source, name, "");
    if (!imported.ok() && imported.error().code != Errc::kConflict) return imported.error();
    warn("no node can take " + volume.title() + ", because a node has only one volume of a name; " +
         "its data is on this node as volume " + name);
    return {};
  }
  const Status imported =
      plan->is_imported ? Status() : import_volume(volume, volume.saved.name, node);
  if (!imported.ok() && imported.error().code == Errc::kUnauthorized && volume.saved.is_bind)
    return import_beside(
        volume, imported.error().message + "; create the volume, and copy the files yourself");
  // Many small files take more room than their archive, and the disk of a directory may not be mounted.
  if (!imported.ok() && imported.error().code == Errc::kLimit) {
    note_waiting(volume, plan->hostname + ": " + imported.error().message);
    return {};
  }
  ES_CHECK(imported);
  const Status bound = bind_imported(endpoint_, volume.saved.name, part.node, node, false);
  if (!bound.ok() && bound.error().code == Errc::kConflict) {
    say("The restored copy of " + volume.title() + " is set aside: " + bound.error().message + ".");
    return {};
  }
  ES_CHECK(bound);
  say("Restored " + volume.title() + " to " + plan->hostname + ".");
  return {};
}

// A name on a manager outranks the registry. So an image keeps its name only if a user has loaded it
// on a manager. Services that are pinned to its digest need none.
Status Restorer::restore_images(const ListedPart& listed) {
  std::vector<std::string> allowed{"-"};  // the list is never empty
  std::vector<std::string> dropped;
  for (const std::string_view word : split_nonempty(listed.part.name, ',')) {
    const std::string name(trimmed(word));
    const state::ImageCatalog::Entry* const named = catalog_.resolve(name);
    if (named != nullptr && named->is_on_manager() && named->image->state == ImageState::kLoaded)
      allowed.push_back(name + "@" + named->image->digest);
    else if (named != nullptr)
      dropped.push_back("`edgeswarm image tag " + named->image->digest.substr(7, 12) + " " + name +
                        "`");
  }
  http::ClientRequest request = load_request(true);
  request.target = "/images/load" + query({{"quiet", "1"}, {"names", joined_with(allowed, ",")}});
  WatchedSource archive(file_.open(listed), read_);
  request.upload = [&] { return archive.next(); };
  ES_TRY(const http::Response response, engine().request(std::move(request)));
  ES_CHECK(print_load_response(console_, response.body, true));
  say("Restored " + listed.part.title() + "." +
      (dropped.empty()
           ? ""
           : " Names that no manager had loaded are left out; if you trust the board, run " +
                 joined_with(dropped, ", ") + "."));
  return {};
}

Status Restorer::restore_part(const ListedPart& listed) {
  if (!listed.end.is_sound()) {
    is_incomplete_ = true;
    warn(
        incomplete_text(listed) +
        (listed.end.error.empty()
             ? "; it is left out; `edgeswarm volume restore` gets it from this or an earlier backup"
             : ""));
    return {};
  }
  if (listed.part.kind == PartKind::kImages && has_finished_) return {};
  if (listed.part.kind == PartKind::kImages)
    return check_restored(listed.part.title(), restore_images(listed));
  survivors_.clear();
  for (const SavedVolume& saved : listed.part.volumes) {
    const ListedVolume volume{listed, saved};
    const Status restored = restore_volume(volume);
    // A directory is on a disk of the user, which must not keep all other services from starting.
    if (!restored.ok() && saved.is_bind && read_.ok() && !options_.keeps_going) {
      has_found_work_ = true;
      note_waiting(volume, restored.error().message);
    } else {
      ES_CHECK(check_restored(volume.title(), restored));
    }
  }
  if (!imported_beside_.empty())
    say("To use the backup's, run `edgeswarm volume restore --from-volume" +
        std::exchange(imported_beside_, {}) + "`.");
  for (const auto& [node, sources] : std::exchange(outdated_, {}))
    ES_CHECK(check_restored(listed.part.title(), begin_replacements(endpoint_, sources, node)));
  if (!has_finished_ && !survivors_.empty() &&
      std::ssize(
          survivors_) < std::ranges::count_if(listed.part.volumes, [&](const SavedVolume& one) {
        return (!one.is_bind || one.directory) && !is_global_directory(tables_, listed.part, one);
      }))
    warn(listed.part.title() +
         " are now of different times; for those of the backup, run "
         "`edgeswarm volume restore` with this file and all of them");
  return {};
}

Status Restorer::check_restored(const std::string& title, const Status& restored) const {
  ES_CHECK(read_);
  if (restored.ok()) return {};
  const std::string failure = "cannot restore " + title + ": " + restored.error().message;
  if (!options_.keeps_going) {
    return Error{restored.error().code,
                 failure + (has_finished_ ? "; run this command again (see --keep-going)"
                                          : "; no task starts until you run this command again "
                                            "(see --keep-going)")};
  }
  warn(failure);
  return {};
}

Status Restorer::finish(const Cluster& cluster) {
  EngineClient client = engine();
  ES_TRY(const Json finished, client.post(kRestoreTarget + std::string("/finish")));
  for (const Json& warning : value_at(finished, "/Warnings")) warn(text_of(warning));
  if (awaited_boards_.empty())
    say("Cluster restored. `edgeswarm status` shows what still needs attention.");
  warn(
      "nodes that were removed since the backup are valid again; remove them with `edgeswarm node "
      "rm`; `edgeswarm swarm ca --rotate` shuts out those that `node ls` does not list");
  if (cluster.unlock_key.empty()) return {};
  console_.out("\n");
  return print_unlock_key(console_, client, false);
}

Status Restorer::report_waiting() const {
  if (awaited_boards_.empty() && is_incomplete_)
    return unavailable(
        "the cluster is restored, but the backup is incomplete; see the warnings above, and "
        "`edgeswarm status`");
  if (awaited_boards_.empty()) return {};
  return unavailable(
      "some volumes wait, and so do their services; the others start. Join new boards "
      "named " +
      joined_with({awaited_boards_.begin(), awaited_boards_.end()}, ", ") +
      ", or any with room (see `edgeswarm join-token worker`), mount the disks that are named "
      "above, and then run this "
      "command again");
}

// The volumes of the boards that have a successor go first, so that no other takes their room.
Status Restorer::run() {
  std::vector<const ListedPart*> volumes;
  for (const ListedPart& listed : file_.parts()) {
    if (listed.part.kind == PartKind::kVolumes)
      volumes.push_back(&listed);
    else
      ES_CHECK(restore_part(listed));
  }
  ES_CHECK(await_survivors());
  ES_CHECK(replace_lost_nodes());
  std::ranges::stable_partition(
      volumes, [&](const ListedPart* listed) { return successors_.contains(listed->part.node); });
  for (const ListedPart* listed : volumes) ES_CHECK(restore_part(*listed));
  if (!has_finished_)
    ES_CHECK(finish(*tables_.cluster()));
  else if (!has_found_work_)
    return precondition(
        "this board is in a cluster that was restored from this file, and nothing of it waits; to "
        "go back to its data, use `edgeswarm volume restore`");
  else if (awaited_boards_.empty())
    say("No volume waits any more. `edgeswarm status` shows what still needs attention.");
  return report_waiting();
}

}  // namespace

Status check_board(const std::string& endpoint) {
  ES_CHECK(check_daemon_version(EngineClient(endpoint)));
  ES_TRY(const bool is_board_locked, is_locked(EngineClient(endpoint)));
  if (!is_board_locked) ES_CHECK(earlier_restore(EngineClient(endpoint)));
  return {};
}

Status restore_cluster(const Console& console, const std::string& endpoint,
                       const RestoreOptions& options, BackupReader& file) {
  ES_TRY(const state::Tables tables, tables_of(file));
  // An interrupted restore has locked the board with the key of the backup.
  ES_TRY(const bool is_board_locked, is_locked(EngineClient(endpoint)));
  if (is_board_locked) {
    const std::string& key = tables.cluster()->unlock_key;
    if (key.empty() ||
        !EngineClient(endpoint).post("/swarm/unlock", {{"UnlockKey", format_unlock_key(key)}}).ok())
      return board_is_member();
  }
  ES_TRY(const auto earlier, earlier_restore(EngineClient(endpoint)));
  const bool has_finished = earlier && !earlier->is_in_progress;
  if (earlier && earlier->backup != identity_of(file)) {
    return has_finished ? board_is_member()
                        : precondition(
                              "this board has begun to restore another backup; run the command "
                              "with that file, or begin again after `edgeswarm leave --force`");
  }
  if (!options.ignores_clock)
    ES_CHECK(check_clock(EngineClient(endpoint), file.parts().front().part.read_at));
  Restorer restorer(console, endpoint, options, tables, file, has_finished);
  if (!earlier) {
    ES_TRY(const std::string state, state_with_identity(tables, file));
    ES_CHECK(restorer.send_state(state));
  } else if (!has_finished) {
    console.out("Continuing the restore that has not finished.\n");
  }
  if (!has_finished) ES_CHECK(restorer.print_tokens());
  return restorer.run();
}

}  // namespace es::client::backup
