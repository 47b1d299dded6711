#include "services/client/backup/restorer.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "core/model/unlock_key.h"
#include "core/state/change.h"
#include "core/state/draft.h"
#include "core/state/image_catalog.h"
#include "core/state/volume_bindings.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/layer_store.h"
#include "services/client/backup/saved_volumes.h"
#include "services/client/backup/summary.h"
#include "services/client/console/document.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/unlock_key.h"
#include "services/client/progress/wait.h"
#include "services/shared/schema/restore.h"

namespace es::client::backup {

namespace {

constexpr const char* kRestoreTarget = "/edgeswarm/v1/restore";
// For a node to report to the leader. Above node::kVolumeListTimeout.
constexpr Duration kReportTimeout = seconds(30);

Error board_is_member() {
  return precondition(
      "this board is in a cluster; restore on a fresh one, or run `edgeswarm leave` first");
}

// Two backups of an idle cluster have the same state, but not the same time.
std::string identity_of(const BackupReader& file) {
  return layers::digest_of(wire::encode(file.parts().front().part) + file.state());
}

Result<std::string> state_with_identity(state::Tables tables, const BackupReader& file) {
  state::Draft draft(tables);
  Cluster cluster = *tables.cluster();
  cluster.feature_level = kFeatureLevel;  // as the restore does; a lower one lacks the field
  cluster.restored_from = identity_of(file);
  draft.put(std::move(cluster));
  const state::Change change{{}, tables.cluster()->time_floor, draft.take_actions()};
  if (const auto refused = tables.apply(tables.index() + 1, change).refused) return *refused;
  return tables.snapshot();
}

// Returns nothing if the board is in no cluster.
Result<std::optional<schema::RestoreProgress>> unfinished_restore(EngineClient engine) {
  ES_TRY(const Json info, engine.get("/info"));
  if (text_at(info, "/Swarm/LocalNodeState") == "inactive") return {std::nullopt};
  const auto status = read_as<schema::RestoreProgress>(engine.get(kRestoreTarget));
  if (!status.ok() || !status->is_in_progress) return board_is_member();
  return {*status};
}

Result<bool> is_locked(EngineClient engine) {
  ES_TRY(const Json info, engine.get("/info"));
  return text_at(info, "/Swarm/LocalNodeState") == "locked";
}

// One volume of a group in the backup.
struct ListedVolume {
  const ListedPart& listed;
  const SavedVolume& saved;

  std::string title() const { return "volume " + saved.name + " of " + listed.part.hostname; }
  // Returns a name for a second volume with this data.
  std::string other_name(const char* mark) const {
    return saved.name.substr(0, 200) + mark + short_id(listed.part.node.to_string());
  }
};

class Restorer {
 public:
  Restorer(const Console& console, const std::string& endpoint, const RestoreOptions& options,
           const state::Tables& tables, BackupReader& file)
      : console_(console),
        endpoint_(endpoint),
        options_(options),
        tables_(tables),
        catalog_(tables),
        file_(file) {}

  Status send_state(const std::string& state) const;
  Status restore_part(const ListedPart& listed);
  Status finish(const Cluster& cluster);

 private:
  // Each request has its own connection, because the daemon closes one that is idle.
  EngineClient engine() const { return EngineClient(endpoint_); }
  void say(const std::string& text) const { console_.out(paragraph(console_, text)); }
  void warn(const std::string& text) const {
    console_.warn(paragraph(console_, "WARNING: " + text));
  }
  Result<http::Response> upload(http::ClientRequest request, layers::ByteSource& body);
  Status await_survivors();
  // With `original_name`, the new volume is set aside as a copy of that one.
  Status import_volume(const ListedVolume& volume, const std::string& name, const std::string& node,
                       const std::string& original_name = {});
  Status restore_images(const ListedPart& listed);
  Status restore_volume(const ListedVolume& volume);
  Status import_beside(const ListedVolume& volume, const std::string& reason);
  // Returns the failure to restore `title`, unless the restore keeps going.
  Status check_restored(const std::string& title, const Status& restored) const;

  const Console& console_;
  const std::string& endpoint_;
  const RestoreOptions& options_;
  const state::Tables& tables_;        // of the backup
  const state::ImageCatalog catalog_;  // likewise
  BackupReader& file_;
  Status read_;  // of the file
  bool has_waited_ = false;
  std::vector<std::string> survivors_;  // the volumes of the current group that a board still has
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

Result<http::Response> Restorer::upload(http::ClientRequest request, layers::ByteSource& body) {
  request.upload = [&] {
    auto chunk = body.next();
    if (!chunk.ok()) read_ = chunk.error();
    return chunk;
  };
  return engine().request(std::move(request));
}

// A board that comes later still keeps its volumes, but their tasks then wait for the user.
Status Restorer::await_survivors() {
  if (std::exchange(has_waited_, true)) return {};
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

Status Restorer::import_volume(const ListedVolume& volume, const std::string& name,
                               const std::string& node, const std::string& original_name) {
  Json labels;
  for (const auto& [key, value] : volume.saved.labels) labels[key] = value;
  const bool has_labels = name == volume.saved.name && !volume.saved.labels.empty();
  http::ClientRequest request;
  request.method = "PUT";
  request.target = "/edgeswarm/v1/volumes/" + path_escape(name) + "/import" +
                   query({{"node", node},
                          {"copy-of", original_name},
                          {"labels", has_labels ? json::print(labels) : ""}});
  ES_TRY(const auto archive, open_volume(file_, volume.listed, volume.saved));
  ES_CHECK(upload(std::move(request), *archive));
  return {};
}

// The cluster works without this copy, so a card without room for it does not stop the restore.
Status Restorer::import_beside(const ListedVolume& volume, const std::string& reason) {
  const std::string name = volume.other_name(".restored-");
  const Status imported = import_volume(volume, name, "", volume.saved.name);
  if (imported.ok() || imported.error().code == Errc::kConflict)
    say("The backup's copy of " + volume.title() + " is on this node as volume " + name + ": " +
        reason + ".");
  else
    warn("cannot import " + volume.title() + " (" + imported.error().message +
         "), and it is not needed: " + reason + "; `edgeswarm backup extract` gets it");
  return {};
}

Status Restorer::restore_volume(const ListedVolume& volume) {
  const Part& part = volume.listed.part;
  if (volume.saved.is_bind) return import_beside(volume, "copy it to its directory yourself");
  const auto copy = state::copy_on(state::Draft(tables_), volume.saved.name, part.node);
  const std::string target = kRestoreTarget + ("/volumes/" + path_escape(volume.saved.name)) +
                             query({{"from", part.node.to_string()},
                                    {"created", copy ? std::to_string(copy->created_at.ns) : ""}});
  const auto plan = read_as<schema::RestorePlan>(engine().get(target));
  if (!plan.ok() && plan.error().code != Errc::kConflict) return plan.error();
  if (!plan.ok()) {
    survivors_.push_back(volume.saved.name);
    return import_beside(volume, plan.error().message);
  }
  if (plan->is_done) {
    say("Restored " + volume.title() + " before.");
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
    const Status imported = import_volume(volume, name, "");
    if (!imported.ok() && imported.error().code != Errc::kConflict) return imported;
    warn("no node can take " + volume.title() + ", because a node has only one volume of a name; " +
         "its data is on this node as volume " + name);
    return {};
  }
  if (!plan->is_imported) ES_CHECK(import_volume(volume, volume.saved.name, node));
  for (Polling poll; poll.next();) {
    const auto bound = engine().post(target + "&to=" + node);
    if (bound.ok()) break;
    if (bound.error().code == Errc::kConflict) {
      say("The restored copy of " + volume.title() + " is not used: " + bound.error().message +
          ".");
      return {};
    }
    if (bound.error().code != Errc::kNotFound || poll.elapsed() > kReportTimeout)
      return bound.error();
  }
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
  ES_TRY(const http::Response response, upload(std::move(request), *file_.open(listed)));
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
    warn(
        incomplete_text(listed) +
        (listed.end.error.empty()
             ? "; it is left out; `edgeswarm volume restore` gets it from this or an earlier backup"
             : ""));
    return {};
  }
  if (listed.part.kind == PartKind::kImages)
    return check_restored(listed.part.title(), restore_images(listed));
  survivors_.clear();
  for (const SavedVolume& saved : listed.part.volumes) {
    ES_CHECK(await_survivors());
    const ListedVolume volume{listed, saved};
    ES_CHECK(check_restored(volume.title(), restore_volume(volume)));
  }
  if (!survivors_.empty() && std::ssize(survivors_) < std::ranges::count(listed.part.volumes, false,
                                                                         &SavedVolume::is_bind))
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
                 failure + "; no task starts until you run this command again (see --keep-going)"};
  }
  warn(failure);
  return {};
}

Status Restorer::finish(const Cluster& cluster) {
  ES_CHECK(await_survivors());
  EngineClient client = engine();
  ES_TRY(const Json finished, client.post(kRestoreTarget + std::string("/finish")));
  for (const Json& warning : value_at(finished, "/Warnings")) warn(text_of(warning));
  say("Cluster restored. `edgeswarm status` shows what still needs attention.");
  warn(
      "nodes that were removed and join tokens that were rotated since the backup are valid "
      "again; remove them with `edgeswarm node rm`, and run `edgeswarm join-token --rotate` for "
      "each role; `edgeswarm swarm ca --rotate` shuts out those that `node ls` does not list");
  if (cluster.unlock_key.empty()) return {};
  console_.out("\n");
  return print_unlock_key(console_, client, false);
}

}  // namespace

Status check_board(const std::string& endpoint) {
  ES_TRY(const bool is_board_locked, is_locked(EngineClient(endpoint)));
  if (!is_board_locked) ES_CHECK(unfinished_restore(EngineClient(endpoint)));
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
  ES_TRY(const auto unfinished, unfinished_restore(EngineClient(endpoint)));
  Restorer restorer(console, endpoint, options, tables, file);
  if (!unfinished) {
    ES_TRY(const std::string state, state_with_identity(tables, file));
    ES_CHECK(restorer.send_state(state));
  } else if (unfinished->backup == identity_of(file)) {
    console.out("Continuing the restore that has not finished.\n");
  } else {
    return precondition(
        "this board has begun to restore another backup; run the command with that file, "
        "or begin again after `edgeswarm leave --force`");
  }
  for (const ListedPart& listed : file.parts()) ES_CHECK(restorer.restore_part(listed));
  return restorer.finish(*tables.cluster());
}

}  // namespace es::client::backup
