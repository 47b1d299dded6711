// `volume export`, `volume import`, `volume rm` for another node, the size of a directory, and the preview
// of a deploy's merge.
// A manager passes a request for another node on to that one.

#include <algorithm>

#include <sys/stat.h>
#include "core/model/host_path.h"
#include "core/model/label_registry.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/mirrors/covered_volumes.h"
#include "platform/linux/mirrors/frozen_tasks.h"
#include "platform/linux/mirrors/snapshot_sender.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/container_api/container_api.h"
#include "services/daemon/container_api/forwarded_request.h"
#include "services/daemon/container_api/merge_preview.h"
#include "services/daemon/container_api/volume_sources.h"
#include "services/shared/json/lenient.h"
#include "services/shared/json/read.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/stack.h"
#include "services/shared/schema/volume_copy.h"

namespace es::daemon::container_api {

namespace {

// What a job may know of a request.
struct Transfer {
  std::string volume;
  NodeId node = {};  // empty: this one
  std::string hostname = {};
  std::string directory = {};  // on this node, for what is being copied; it does not exist yet
  std::string data_path = {};
  std::weak_ptr<volumes::Freezer> freezer = {};

  // `more`: further parameters.
  Status forward(ForwardedRequest& request, const api::Call& call, const std::string& more,
                 layers::ByteSource* body) const {
    return request.send(call, node, wire::VolumeAccess{volume}, body != nullptr ? "PUT" : "GET",
                        "/edgeswarm/v1/volumes/" + http::percent_encode(volume) +
                            (body != nullptr ? "/import" : "/export") +
                            "?node=" + node.to_string() + more,
                        body);
  }
};

// Removes a directory with its contents at the end of a scope.
struct ScratchDirectory {
  std::string path;
  ~ScratchDirectory() { static_cast<void>(os::remove_tree(path).ok()); }

  Result<layers::RootedDir> create_data() const {
    ES_CHECK(os::make_directories(path + "/_data", 0700));
    return layers::RootedDir::open(path + "/_data");
  }
};

// The copies with the data: those that are bound, or else any that are not abandoned.
std::vector<state::Ref<VolumeCopy>> current_copies(const api::Call& call, bool only_bound) {
  std::vector<state::Ref<VolumeCopy>> copies;
  if (const state::Tables* const tables = call.cluster.tables()) {
    for (const auto& copy : tables->copies_named(call.argument(0))) {
      if (copy->state == CopyState::kBound || (!only_bound && copy->state != CopyState::kAbandoned))
        copies.push_back(copy);
    }
  }
  return copies;
}

// Returns the ID or name of the node that a request without ?node= is for.
Result<std::string> default_node(const api::Call& call, NodeId self, bool is_import) {
  auto copies = current_copies(call, true);
  if (copies.empty() && !is_import) copies = current_copies(call, false);
  std::string names;
  for (const auto& copy : copies) {
    if (copy->node_id == self) return self.to_string();
    names += (names.empty() ? "" : ", ") + copy->hostname;
  }
  if (copies.empty()) return self.to_string();
  if (is_import)
    return conflict("volume " + call.argument(0) + " is bound to " + names +
                    "; choose another name, or a node with --node");
  if (copies.size() == 1) return copies.front()->node_id.to_string();
  return invalid("volume " + call.argument(0) + " is on " + names + "; choose one with --node");
}

// `takes_paths`: the name may also be that of a host directory.
Result<Transfer> plan_transfer(const CallPtr& call, bool is_import, bool takes_paths = false) {
  ES_CHECK(check_job_limit(context_of(call)));
  Transfer transfer{call->argument(0)};
  ES_CHECK(takes_paths ? check_data_name(transfer.volume) : check_volume_name(transfer.volume));
  const api::LocalStatus self = call->membership.status();
  std::string node(call->query("node"));
  if (node.empty()) {
    ES_TRY(node, default_node(*call, self.node, is_import));
  }
  if (node != self.node.to_string()) {
    ES_CHECK(api::check_manager(self));
    ES_TRY(const auto found, state::find_node(*call->cluster.tables(), node));
    if (found->id != self.node)
      return Transfer{transfer.volume, found->id, found->description.hostname};
  }
  runtime::ContainerRuntime* const runtime = context_of(call).runtime();
  if (runtime == nullptr) return no_runtime();
  transfer.directory = runtime->volumes().new_transfer_path();
  transfer.data_path = runtime->volumes().data_path(transfer.volume);
  transfer.freezer = runtime->freezer().weak();
  return transfer;
}

Status send_tree(const loop::Job& job, const api::Call& call, const layers::RootedDir& root,
                 const std::string& data_path, std::function<Status()> at_end) {
  mirrors::VolumeArchive archive(root, std::move(at_end), data_path);
  return send_archive(job, call, {}, archive);
}

// What ?in-use= asks for if a task runs with the volume. Tasks cannot stay frozen until a client has read
// everything, so without it, the volume is copied first.
constexpr std::string_view kRefuseInUse = "refuse";
constexpr std::string_view kSnapshotInUse = "snapshot";

Status export_snapshot(const loop::Job& job, const CallPtr& call, const Transfer& transfer,
                       const Volume& volume, const std::string& directory,
                       mirrors::Writers& tasks) {
  const auto sink = response_sink(job, *call, {{"Content-Type", "application/octet-stream"}});
  mirrors::SnapshotSender sender(sink, {}, {transfer.data_path + "/.."}, job.cancellation());
  const auto send = [&]() -> Status {
    ES_CHECK(sender.add_volume(volume.name, directory));
    ES_CHECK(sender.send_in_use(tasks, transfer.directory));
    return check_same_volume(job, call, volume);
  };
  return sender.finish(send(), false);
}

Status export_local(const loop::Job& job, const CallPtr& call, const Transfer& transfer,
                    std::optional<Duration> freeze_timeout) {
  ES_TRY(const Volume volume, find_volume(job, call, transfer.volume));
  ES_TRY(const std::string directory, directory_to_read(volume, transfer.data_path));
  if (volume.options.empty())
    ES_CHECK(mirrors::check_not_covered(job, transfer.freezer, volume.name, directory));
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(directory));
  const loop::Post& post = context_of(call).post;
  const MirrorSettings settings = mirror_settings_of(volume.labels).value_or(MirrorSettings());
  mirrors::FrozenTasks tasks(job, post, transfer.freezer, {volume.name},
                             freeze_timeout.value_or(settings.freeze_timeout));
  if (call->query("in-use") == kSnapshotInUse)
    return export_snapshot(job, call, transfer, volume, directory, tasks);
  if (mirrors::FrozenTasks none(job, post, transfer.freezer, {volume.name}, {});
      none.pause().ok()) {
    return send_tree(job, *call, root, transfer.data_path, [&] {
      const Status unused = none.resume();
      return unused.ok() ? check_same_volume(job, call, volume) : unused;
    });
  }
  if (call->query("in-use") == kRefuseInUse) return unsupported("a task runs with it");
  const ScratchDirectory scratch{transfer.directory};
  ES_TRY(const layers::RootedDir copy, scratch.create_data());
  ES_CHECK(mirrors::copy_volume(root, copy, scratch.path, tasks, job.cancellation()));
  ES_CHECK(check_same_volume(job, call, volume));
  return send_tree(job, *call, copy, transfer.data_path, [] { return Status(); });
}

// `volume update` changes the setting in the cluster, not the labels on the node.
std::optional<Duration> known_freeze_timeout(const api::Call& call, const Transfer& transfer) {
  if (const auto requested = requested_freeze_timeout(call)) return requested;
  const NodeId node = transfer.node.empty() ? call.membership.status().node : transfer.node;
  for (const auto& copy : current_copies(call, false)) {
    if (copy->node_id == node && copy->mirror) return copy->mirror->freeze_timeout;
  }
  return std::nullopt;
}

// `since`: the mirror must have the data of this time, so a pass is due. Not set: it is taken as it is.
Status export_local_mirror(const loop::Job& job, const CallPtr& call, VolumeMirrorId mirror,
                           std::optional<Instant> since) {
  ES_TRY(const MirrorHolds holds, hold_mirrors(job, call, {{call->argument(0), mirror}}, since));
  const std::string& data_path = holds.begin()->second->data_path;
  ES_TRY(const layers::RootedDir root, layers::RootedDir::open(data_path));
  const auto check = [&] { return check_mirrors(job, holds, since.has_value()); };
  // Before the first byte, the owner can still stand in. The card may also fail while it is read.
  ES_CHECK(check());
  return send_tree(job, *call, root, data_path, check);
}

// Returns the mirror that can stand in for the copy on the node of the transfer.
std::optional<VolumeMirror> mirror_to_export(const api::Call& call, const Transfer& transfer) {
  const NodeId owner = transfer.node.empty() ? call.membership.status().node : transfer.node;
  for (const auto& copy : current_copies(call, false)) {
    if (copy->node_id == owner) return usable_mirror(call, *copy);
  }
  return std::nullopt;
}

// A mirror is still by itself, so it needs no second copy, which the owner's card would have to take.
Status export_mirror(const loop::Job& job, const CallPtr& call, const VolumeMirror& mirror,
                     NodeId self) {
  const Instant since = os::steady_now();
  ES_CHECK(request_pass(job, *call, call->argument(0)));
  if (mirror.node_id == self) return export_local_mirror(job, call, mirror.id, since);
  ForwardedRequest request(job, "on the node of its mirror: ");
  ES_CHECK((Transfer{call->argument(0), mirror.node_id}.forward(
      request, *call,
      "&mirror=" + mirror.id.to_string() +
          "&age-ms=" + std::to_string((os::steady_now() - since).ms()),
      nullptr)));
  return send_archive(job, *call, {}, request);
}

void export_volume(const CallPtr& call) {
  ES_REPLY_TRY(const Transfer transfer, call, plan_transfer(call, false));
  const NodeId owner = transfer.node.empty() ? call->membership.status().node : transfer.node;
  for (const auto& copy : current_copies(*call, true)) {
    if (copy->node_id != owner || !call->query("mirror").empty()) continue;
    ES_REPLY_CHECK(call, check_readable(*copy));
  }
  const auto work = [call, transfer, timeout = known_freeze_timeout(*call, transfer),
                     mirror = mirror_to_export(*call, transfer),
                     self = call->membership.status().node](const loop::Job& job) -> Status {
    if (const auto id = VolumeMirrorId::parse(call->query("mirror")); id && !id->empty())
      return export_local_mirror(job, call, *id, requested_pass_time(*call));
    if (mirror && call->query("in-use") != kSnapshotInUse) {
      const Status sent = export_mirror(job, call, *mirror, self);
      if (sent.ok()) return sent;
      ES_TRY(const bool has_begun, job.call<bool>([&](const Done<bool>& done) {
        request_comparison(*call, call->argument(0));
        done(call->responder.started());
      }));
      if (has_begun) return sent;
    }
    if (!transfer.node.empty()) {
      ForwardedRequest request(job, "on node " + transfer.hostname + ": ");
      ES_CHECK(transfer.forward(request, *call,
                                "&in-use=" + http::percent_encode(call->query("in-use")) +
                                    (timeout ? "&freeze-ms=" + std::to_string(timeout->ms()) : ""),
                                nullptr));
      return send_archive(job, *call, {}, request);
    }
    Status sent = export_local(job, call, transfer, timeout);
    if (sent.ok() || sent.error().code == Errc::kNotFound) return sent;
    return Error{sent.error().code,
                 "cannot export volume " + transfer.volume + ": " + sent.error().message};
  };
  loop::Jobs& jobs = context_of(call).jobs;
  const uint64_t id = jobs.start(work, [call](const Status& sent) {
    if (!sent.ok() && call->responder.started())
      call->log.warn("export abandoned", {{"volume", call->argument(0)}, {"error", sent.error()}});
    finish_archive(*call, sent);
  });
  call->responder.on_gone([&jobs, id] { jobs.cancel(id); });
}

Status check_name_is_free(const loop::Job& job, const CallPtr& call, const std::string& name) {
  const Result<Volume> existing = find_volume(job, call, name);
  if (existing.ok())
    return conflict("volume " + name + " already exists; choose another name, or remove it first");
  return existing.error().code == Errc::kNotFound ? Status() : existing.error();
}

// Without an archive, the volume gets no files.
Status import_local(const loop::Job& job, const CallPtr& call, const Transfer& transfer,
                    Volume volume, layers::ByteSource* archive) {
  ES_CHECK(check_name_is_free(job, call, volume.name));
  const ScratchDirectory scratch{transfer.directory};
  ES_TRY(const layers::RootedDir root, scratch.create_data());
  if (archive != nullptr) ES_CHECK(mirrors::unpack_volume(*archive, root));
  ES_CHECK(os::write_file_atomically(scratch.path + volumes::kSerialFile,
                                     std::to_string(os::wall_now().ns / milliseconds(1).ns), 0600));
  const std::string record = scratch.path + "/_data/" + mirrors::kMergeRecordMember;
  if (struct stat info{};
      lstat(record.c_str(), &info) == 0 && S_ISREG(info.st_mode) && info.st_nlink == 1)
    ES_CHECK(os::rename_durably(record, scratch.path + volumes::kMergeRecordFile));
  volume.created_at = os::wall_now();
  return job.call<void>([&](Done<void> done) {
    runtime::ContainerRuntime* const runtime = context_of(call).runtime();
    if (runtime == nullptr) return done(no_runtime());
    runtime->volumes().move_in(transfer.directory, volume, std::move(done));
  });
}

// Returns what has happened to the data if the directory has files, which stay; otherwise an empty text.
Result<std::string> import_directory(const loop::Job& job, const CallPtr& call,
                                     const Transfer& transfer, Volume volume,
                                     const schema::DirectoryPlace& place,
                                     layers::ByteSource& archive) {
  const bool is_volume = !volume.name.starts_with('/');
  volume.options = place.options;
  if (is_volume) ES_CHECK(check_name_is_free(job, call, volume.name));
  const std::string path = is_volume ? normalized_path(volume.option("device")) : volume.name;
  if (is_system_path(path)) return invalid("no backup has " + path);
  ES_TRY(const bool is_restored,
         mirrors::restore_host_data(path, place.is_file, place.mount_point, archive));
  std::string note;
  if (!is_restored && place.beside.empty()) {
    ES_CHECK(layers::skip_all(archive));
    note = path + " has files, which stay; `edgeswarm backup extract` gets the backup's copy";
  } else if (!is_restored) {
    const Volume copy{place.beside, {}, {}, {}, SetAside{SetAsideReason::kRestored, path}};
    const Status imported = import_local(job, call, transfer, copy, &archive);
    ES_CHECK(layers::skip_all(archive));
    note = path + " has files, which stay; " +
           (imported.ok() || imported.error().code == Errc::kConflict
                ? "the backup's copy is volume " + place.beside
                : "`edgeswarm backup extract` gets the backup's copy, which is not imported: " +
                      imported.error().message);
  }
  if (is_volume) ES_CHECK(import_local(job, call, transfer, volume, nullptr));
  return note;
}

// A worker can report a volume with any device, and must not choose where a manager gets its files.
Status check_device_is_trusted(const api::Call& call, const Transfer& transfer,
                               const schema::DirectoryPlace& place) {
  const state::Tables* const tables = call.cluster.tables();
  const auto node =
      tables != nullptr && !transfer.node.empty() ? tables->node(transfer.node) : nullptr;
  if (tables == nullptr || place.is_from_manager || (node && node->spec.role != NodeRole::kManager))
    return {};
  for (const auto& [id, service] : tables->rows<Service>()) {
    for (const Mount& mount : service->spec.task->container.mounts) {
      if (mount.source == transfer.volume && mount.volume.driver.options == place.options)
        return {};
    }
  }
  return Error{Errc::kUnauthorized, "only a worker has named its device, so no manager takes it"};
}

Result<std::optional<schema::DirectoryPlace>> read_import_place(const api::Call& call) {
  if (call.query("place").empty()) return std::optional<schema::DirectoryPlace>();
  ES_TRY(const Json document, json::parse(call.query("place")));
  ES_TRY(const auto place, json::read_known<schema::DirectoryPlace>(document));
  if (!place.beside.empty()) ES_CHECK(check_volume_name(place.beside));
  const Volume volume{call.argument(0), {}, place.options};
  if (volume.name.starts_with('/')) return std::optional(place);
  ES_CHECK(check_volume(volume));
  if (!volume.is_bind()) return invalid("place: the volume needs the option o=bind");
  return std::optional(place);
}

Result<Labels> read_import_labels(const api::Call& call) {
  if (call.query("labels").empty()) return Labels();
  ES_TRY(const Json document, json::parse(call.query("labels")));
  ES_TRY(Labels labels, json::read_known<Labels>(document));
  ES_CHECK(check_labels(LabelPlace::kVolume, labels));
  return labels;
}

// With ?copy-of=NAME, a restore imports the volume as an old copy of that one. With ?record=, the volume
// has the data of a backup. Otherwise, it is new data.
Result<Volume> read_import_record(const api::Call& call) {
  ES_TRY(const Labels labels, read_import_labels(call));
  Volume volume{call.argument(0), labels, {}};
  if (!call.query("record").empty()) {
    ES_TRY(const Json document, json::parse(call.query("record")));
    ES_TRY(volume.record, json::read_known<CopyRecord>(document));
  }
  volume.record.lineage.is_opened = false;
  if (volume.record.lineage.data == 0)
    volume.record.lineage.data = record_number(crypto::OsRandom().next());
  const std::string original_name(call.query("copy-of"));
  if (original_name.empty()) return volume;
  ES_CHECK(check_data_name(original_name));
  if (original_name == volume.name) return invalid("copy-of must name another volume");
  volume.set_aside = SetAside{SetAsideReason::kRestored, original_name};
  return volume;
}

Result<std::unique_ptr<http::BodySink>> import_volume(const CallPtr& call) {
  ES_TRY(const Volume volume, read_import_record(*call));
  ES_TRY(const auto place, read_import_place(*call));
  ES_TRY(const Transfer transfer, plan_transfer(call, true, place.has_value()));
  if (place && !place->options.empty()) ES_CHECK(check_device_is_trusted(*call, transfer, *place));
  std::string more;
  for (const char* name : {"labels", "copy-of", "record", "place"})
    more += std::string("&") + name + "=" + http::percent_encode(call->query(name));
  const auto note = std::make_shared<std::string>();
  const auto work = [=](const loop::Job& job, layers::ByteSource& archive) -> Status {
    if (transfer.node.empty() && !place) return import_local(job, call, transfer, volume, &archive);
    if (transfer.node.empty()) {
      ES_TRY(*note, import_directory(job, call, transfer, volume, *place, archive));
      return {};
    }
    ForwardedRequest request(job, "on node " + transfer.hostname + ": ");
    ES_CHECK(transfer.forward(request, *call, more, &archive));
    ES_TRY(const std::string text, layers::read_all(request, json::kMaxTextBytes));
    *note = json::text_at(json::parse(text).value_or(Json()), "/Note");
    return {};
  };
  return receive_archive(call, work, api::Call::then<void>(call, [call, note] {
                           note->empty() ? call->reply_empty(201)
                                         : call->reply({{"Note", *note}}, 201);
                         }));
}

Result<schema::DirectorySize> measure_local(const loop::Job& job, const CallPtr& call,
                                            const Transfer& transfer, const std::string& volumes) {
  const Result<mirrors::HostData> data = [&]() -> Result<mirrors::HostData> {
    if (!transfer.volume.starts_with('/')) {
      ES_TRY(const Volume volume, find_volume(job, call, transfer.volume));
      if (volume.options.empty()) {
        ES_TRY(layers::RootedDir root, layers::RootedDir::open(transfer.data_path));
        return mirrors::HostData{std::move(root), false, {}};
      }
    }
    return open_directory(job, call, transfer.volume, volumes);
  }();
  if (!data.ok() && data.error().code == Errc::kUnsupported)
    return schema::DirectorySize{data.error().message, 0, false, {}};
  if (!data.ok()) return data.error();
  ES_TRY(const uint64_t bytes, mirrors::measure_tree(data->root, volumes, job.cancellation()));
  return schema::DirectorySize{
      {}, bytes, data->is_file, data->mount_point, data->is_on_backups_disk, data->network_mounts};
}

// With ?optional=1, a node that is down or refuses is no error, but the reason why no backup has the data.
void measure_directory(const CallPtr& call) {
  ES_REPLY_TRY(const Transfer transfer, call, plan_transfer(call, false, true));
  const auto omitted = [](const std::string& why) {
    return json::write(schema::DirectorySize{why, 0, false, {}});
  };
  const bool is_optional = call->flag("optional") && !transfer.node.empty();
  if (is_optional && call->cluster.liveness(transfer.node) == NodeState::kDown)
    return call->reply(omitted("its board is down"));
  const std::string volumes =
      transfer.node.empty() ? context_of(call).runtime()->volumes().directory_of("") : "";
  const auto work = [=](const loop::Job& job) -> Result<Json> {
    if (transfer.node.empty()) {
      ES_TRY(const schema::DirectorySize size, measure_local(job, call, transfer, volumes));
      return json::write(size);
    }
    ForwardedRequest request(job, "on node " + transfer.hostname + ": ");
    const Status sent =
        request.send(*call, transfer.node, wire::VolumeAccess{transfer.volume}, "GET",
                     "/edgeswarm/v1/volumes/" + http::percent_encode(transfer.volume) +
                         "/size?node=" + transfer.node.to_string() +
                         "&backups=" + http::percent_encode(call->query("backups")),
                     nullptr);
    // The client tries again after a timeout.
    if (!sent.ok() && is_optional && sent.error().reason != Reason::kNodeTimeout)
      return omitted(sent.error().message);
    ES_CHECK(sent);
    ES_TRY(const std::string text, layers::read_all(request, json::kMaxTextBytes));
    return json::parse(text);
  };
  loop::Jobs& jobs = context_of(call).jobs;
  const uint64_t id = jobs.start<Json>(
      work, api::Call::then<Json>(call, [call](const Json& size) { call->reply(size); }));
  call->responder.on_gone([&jobs, id] { jobs.cancel(id); });
}

Result<Json> preview_local(const std::string& directory, layers::ByteSource& body) {
  ES_TRY(const std::string text, layers::read_all(body, layers::kMaxFileListBytes));
  ES_TRY(const layers::FileList project, layers::parse_file_list(text));
  ES_TRY(const schema::MergePreview preview, preview_of_merge(directory, project));
  return json::write(preview);
}

// The body is a list of files, followed by one zero byte, so that it is never empty.
Result<std::unique_ptr<http::BodySink>> preview_merge(const CallPtr& call) {
  ES_TRY(const Transfer transfer, plan_transfer(call, false));
  const auto response = std::make_shared<Json>();
  const auto work = [call, response, transfer](const loop::Job& job,
                                               layers::ByteSource& body) -> Status {
    if (transfer.node.empty()) {
      const std::string directory = transfer.data_path.substr(0, transfer.data_path.rfind('/'));
      ES_TRY(*response, preview_local(directory, body));
      return {};
    }
    ForwardedRequest request(job, "on node " + transfer.hostname + ": ");
    ES_CHECK(request.send(*call, transfer.node, wire::NodeAccess{}, "PUT",
                          "/edgeswarm/v1/volumes/" + transfer.volume +
                              "/merge-preview?node=" + transfer.node.to_string(),
                          &body));
    ES_TRY(const std::string text, layers::read_all(request, json::kMaxTextBytes));
    ES_TRY(*response, json::parse(text));
    return {};
  };
  return receive_archive(call, work,
                         api::Call::then<void>(call, [call, response] { call->reply(*response); }));
}

// The node decides whether a task uses the volume, as for a client of its own.
void remove_remote_volume(const CallPtr& call) {
  ES_REPLY_TRY(const Transfer transfer, call, plan_transfer(call, false));
  if (transfer.node.empty()) return call->fail(invalid("node: name another node than this one"));
  const auto work = [call, transfer](const loop::Job& job) -> Status {
    ForwardedRequest request(job, "on node " + transfer.hostname + ": ");
    ES_CHECK(request.send(*call, transfer.node, wire::VolumeAccess{transfer.volume}, "DELETE",
                          "/volumes/" + transfer.volume + (call->flag("force") ? "?force=1" : ""),
                          nullptr));
    return layers::skip_all(request);
  };
  context_of(call).jobs.start(work,
                              api::Call::then<void>(call, [call] { call->reply_empty(204); }));
}

void list_mirrors(const CallPtr& call) {
  const mirrors::LocalMirrors* const local = context_of(call).mirrors();
  call->reply(json::write(local != nullptr ? local->list() : std::vector<MirrorSummary>()));
}

constexpr std::array kVolumeArchiveRoutes{
    api::Route{"GET", "/edgeswarm/v1/mirrors", api::Access::kAnyNode, list_mirrors},
    api::Route{"DELETE", "/edgeswarm/v1/volumes/{}", api::Access::kManager, remove_remote_volume},
    api::Route{"PUT", "/edgeswarm/v1/volumes/{}/merge-preview", api::Access::kAnyNode,
               refuse_empty_archive, preview_merge},
    api::Route{"GET", "/edgeswarm/v1/volumes/{}/export", api::Access::kAnyNode, export_volume},
    api::Route{"GET", "/edgeswarm/v1/volumes/{...}/size", api::Access::kAnyNode, measure_directory},
    api::Route{"PUT", "/edgeswarm/v1/volumes/{...}/import", api::Access::kAnyNode,
               refuse_empty_archive, import_volume},
};

}  // namespace

std::span<const api::Route> volume_archive_routes() { return kVolumeArchiveRoutes; }

}  // namespace es::daemon::container_api
