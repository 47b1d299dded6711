// Makes a backup from the data directory of a manager whose daemon does not run.

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/model/unlock_key.h"
#include "core/node/manager/replica.h"
#include "core/state/backup_groups.h"
#include "core/state/host_mounts.h"
#include "core/state/image_catalog.h"
#include "platform/linux/crypto/vault.h"
#include "platform/linux/mirrors/snapshot_sender.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/store/directory_disk.h"
#include "platform/linux/store/edge_db.h"
#include "platform/linux/volumes/volume_store.h"
#include "services/client/backup/snapshot_writer.h"
#include "services/client/backup/summary.h"
#include "services/client/console/terminal.h"
#include "services/onboard/backup/directory_source.h"
#include "services/shared/config/settings.h"
#include "services/shared/images/image_index.h"
#include "services/shared/images/saved_archive.h"
#include "services/shared/version/version.h"

namespace es::client::backup {

namespace {

class DirectoryCopy {
 public:
  DirectoryCopy(const Console& console, const std::string& directory, BackupWriter& out)
      : console_(console), out_(out), vault_(directory) {
    settings_.data_dir = directory;
  }

  Status copy_state();
  Status copy_images();
  Status copy_volumes();

 private:
  Result<ports::Loaded> read_store();
  Part part_of(PartKind kind, std::string name) const;
  Status copy_source(const Part& part, layers::ByteSource& source);
  state::Ref<VolumeCopy> row_of(const Volume& volume) const;
  Status copy_group(const volumes::VolumeStore& store, const Part& part);

  const Console& console_;
  BackupWriter& out_;
  config::Settings settings_;
  crypto::Vault vault_;
  NodeId self_;  // empty if node.pem is damaged
  state::Tables tables_;
};

Result<ports::Loaded> DirectoryCopy::read_store() {
  if (vault_.is_locked()) {
    const auto key = parse_unlock_key(trimmed(prompt(console_, "Unlock key: ", true)));
    if (!key) return invalid(settings_.data_dir + " is locked; enter its unlock key, SWMKEY-1-...");
    ES_CHECK(vault_.unlock(*key));
  }
  ES_TRY(const crypto::Aead data_key, vault_.data_key(false));
  if (const auto identity = vault_.load_identity(); identity.ok()) self_ = identity->self().node;
  store::DirectoryDisk disk(settings_.store_dir());
  return store::EdgeDb::salvage_log(disk, data_key);
}

Part DirectoryCopy::part_of(PartKind kind, std::string name) const {
  const auto node = tables_.node(self_);
  return {kind, std::move(name), self_, node ? node->description.hostname : settings_.data_dir,
          console_.now()};
}

Status DirectoryCopy::copy_state() {
  const auto loaded = read_store();
  if (!loaded.ok()) {
    return prefixed("cannot read the cluster's state in " + settings_.data_dir + ": ",
                    loaded.error());
  }
  ES_TRY(tables_, node::Replica::tables_on(*loaded));
  if (!tables_.cluster())
    return precondition(settings_.data_dir +
                        " does not have the cluster's state; use that of a manager");
  ES_CHECK(out_.begin_part(part_of(PartKind::kState, std::string(version::kVersion))));
  ES_CHECK(out_.write(tables_.snapshot()));
  if (!loaded->lost) return out_.end_part();
  return out_.end_part({"the log is damaged, so the changes from index " +
                        std::to_string(tables_.index() + 1) + " to " +
                        std::to_string(loaded->lost->index) + " are missing"});
}

Status DirectoryCopy::copy_source(const Part& part, layers::ByteSource& source) {
  ES_CHECK(out_.begin_part(part));
  for (;;) {
    const auto chunk = source.next();
    if (!chunk.ok() || chunk->empty())
      return out_.end_part({chunk.ok() ? "" : chunk.error().message});
    ES_CHECK(out_.write(*chunk));
  }
}

// One archive for each image, so that a damaged layer costs only the images that have it.
Status DirectoryCopy::copy_images() {
  const std::string directory = settings_.data_dir + "/images";
  const auto index = images::read_index(directory + "/index");
  if (!index.ok())
    return out_.add_failed_part(part_of(PartKind::kImages, "*"), index.error().message);
  const layers::LayerStore store = layers::LayerStore::for_reading(directory);
  const state::ImageCatalog catalog(tables_);
  for (const images::IndexEntry& entry : index->images) {
    if (entry.is_copy && catalog.find(entry.id).empty()) continue;  // a registry has it
    ports::Image image;
    image.id = entry.id;
    image.tags = entry.tags;
    image.layers = entry.layers;
    image.digests = entry.digests;
    image.platforms = entry.platforms;
    image.indexed_tags = entry.indexed_tags;
    image.is_variant = entry.is_variant;
    const std::string name = entry.tags.empty() ? "<none>" : joined_with(entry.tags, ", ");
    ES_CHECK(copy_source(part_of(PartKind::kImages, name),
                         *images::save_images(store, {std::move(image)}, true)));
  }
  return {};
}

// Unlike mirrors::scan_tree(), this takes any number of files. The snapshot reports what cannot be read.
void hash_change_times(int parent, const char* name, size_t depth, crypto::Sha256& hash) {
  struct stat info{};
  if (depth > layers::RootedDir::kMaxDepth ||
      fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0)
    return;
  hash.add(name + ("/" + std::to_string(mirrors::to_wall_time(info.st_ctim).ns)) + "/");
  if (!S_ISDIR(info.st_mode)) return;
  os::DirectoryReader names(
      os::FileHandle(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)));
  while (const dirent* entry = names ? names.next() : nullptr)
    hash_change_times(names.descriptor(), entry->d_name, depth + 1, hash);
}

// Returns a digest of the names and ctimes of all files in the volumes.
crypto::Digest change_times_of(const volumes::VolumeStore& store, const Part& part) {
  crypto::Sha256 hash;
  for (const SavedVolume& volume : part.volumes)
    hash_change_times(AT_FDCWD, (store.data_path(volume.name) + "/.").c_str(), 0, hash);
  return hash.finish();
}

// Tasks outlive their daemon, and nothing can freeze them now. So a group that changes meanwhile
// counts as unreadable.
Status DirectoryCopy::copy_group(const volumes::VolumeStore& store, const Part& part) {
  SnapshotWriter snapshot(out_, part);
  const auto sink = [&](std::string_view bytes) {
    return snapshot.write(bytes) ? Status() : unavailable("cannot write the backup");
  };
  const os::Cancellation never;
  mirrors::SnapshotSender sender(sink, {}, {os::temporary_directory()}, never);
  const auto send = [&]() -> Status {
    const crypto::Digest before = change_times_of(store, part);
    for (const SavedVolume& volume : part.volumes)
      ES_CHECK(sender.add_volume(volume.name, store.data_path(volume.name)));
    ES_TRY(const bool is_whole, sender.send_unused());
    if (is_whole && before == change_times_of(store, part)) return {};
    return conflict("it has changed meanwhile; stop the task that uses it");
  };
  return snapshot.finish(sender.finish(send()), {});
}

// Makes up a row for a volume that the tables lack.
state::Ref<VolumeCopy> DirectoryCopy::row_of(const Volume& volume) const {
  for (const auto& copy : tables_.copies_named(volume.name)) {
    if (self_.empty() ? copy->created_at == volume.created_at : copy->node_id == self_) return copy;
  }
  VolumeCopy copy;
  copy.name = volume.name;
  copy.node_id = self_;
  copy.hostname = part_of(PartKind::kVolumes, {}).hostname;
  return std::make_shared<const VolumeCopy>(std::move(copy));
}

Status DirectoryCopy::copy_volumes() {
  const volumes::VolumeStore store(settings_.data_dir + "/volumes");
  const auto all = store.list();
  if (!all.ok()) return out_.add_failed_part(part_of(PartKind::kVolumes, "*"), all.error().message);
  std::vector<state::Ref<VolumeCopy>> copies;
  for (const Volume& volume : *all) {
    if (!is_bindable(volume) ||
        (volume.labels.contains(kAnonymousLabel) && !owner_of_kept_volume(volume.name)))
      continue;
    const state::Ref<VolumeCopy> copy = row_of(volume);
    if (volume.set_aside && copy->state != CopyState::kBound) continue;
    if (volume.options.empty())
      copies.push_back(copy);
    else
      console_.warn(
          paragraph(console_, omitted_text(tables_, *copy, "it is outside the data directory")));
  }
  std::vector<state::Ref<VolumeCopy>> outside = state::global_directories(state::Draft(tables_));
  std::ranges::move(tables_.copies_on(self_), std::back_inserter(outside));
  for (const state::Ref<VolumeCopy>& copy : outside) {
    if (copy->is_host_path() && copy->node_id == self_)
      console_.warn(
          paragraph(console_, omitted_text(tables_, *copy, "it is outside the data directory")));
  }
  for (const std::string& text : omitted_mount_texts(tables_))
    console_.warn(paragraph(console_, text));
  for (const auto& group : state::backup_groups(tables_, copies)) {
    Part part{PartKind::kVolumes, "", group.front()->node_id, group.front()->hostname,
              console_.now()};
    for (const state::Ref<VolumeCopy>& copy : group) {
      Volume volume = *std::ranges::find(*all, copy->name, &Volume::name);
      volume.record.lineage =
          with_stamp(volume.record.lineage, volumes::read_stamp(store.directory_of(volume.name)));
      part.add_volume({volume.name, volume.labels, false, 0, volume.record});
    }
    ES_CHECK(copy_group(store, part));
  }
  return {};
}

}  // namespace

Status copy_data_directory(const Console& console, const std::string& directory,
                           Selection selection, BackupWriter& out) {
  // The lock also keeps a daemon from starting meanwhile.
  const auto lock = os::open_file(directory + "/daemon.lock", O_RDONLY);
  if (lock.ok() && flock(lock->get(), LOCK_EX | LOCK_NB) != 0)
    return conflict("a daemon is using " + directory + "; stop it, or leave out --data-dir");
  DirectoryCopy copy(console, directory, out);
  ES_CHECK(copy.copy_state());
  if (selection.has_images) ES_CHECK(copy.copy_images());
  return selection.has_volumes ? copy.copy_volumes() : Status();
}

}  // namespace es::client::backup
