// Makes a backup from the data directory of a manager whose daemon does not run.

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/model/unlock_key.h"
#include "core/node/manager/replica.h"
#include "core/state/image_catalog.h"
#include "platform/linux/crypto/vault.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "platform/linux/os/file.h"
#include "platform/linux/store/directory_disk.h"
#include "platform/linux/store/edge_db.h"
#include "platform/linux/volumes/volume_store.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/summary.h"
#include "services/client/console/terminal.h"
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
  Status copy_volume(const Volume& volume, const std::string& path);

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
  return out_.end_part("the log is damaged, so the changes from index " +
                       std::to_string(tables_.index() + 1) + " to " +
                       std::to_string(loaded->lost->index) + " are missing");
}

Status DirectoryCopy::copy_source(const Part& part, layers::ByteSource& source) {
  ES_CHECK(out_.begin_part(part));
  for (;;) {
    const auto chunk = source.next();
    if (!chunk.ok() || chunk->empty())
      return out_.end_part(chunk.ok() ? "" : chunk.error().message);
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

// Tasks outlive their daemon, and nothing can freeze them now. So a volume that changes meanwhile
// counts as unreadable.
Status DirectoryCopy::copy_volume(const Volume& volume, const std::string& path) {
  Part part = part_of(PartKind::kVolume, volume.name);
  part.labels = volume.labels;
  for (const auto& copy : tables_.copies_named(volume.name)) {
    if (!self_.empty() || copy->created_at != volume.created_at) continue;
    part.node = copy->node_id;
    part.hostname = copy->hostname;
  }
  if (!volume.options.empty()) {
    console_.err(skipped_volume_text(console_, part));
    return {};
  }
  const auto root = layers::RootedDir::open(path);
  if (!root.ok()) return out_.add_failed_part(part, root.error().message);
  const os::Cancellation never;
  const auto entries = mirrors::scan_tree(*root, {}, never);
  if (!entries.ok()) return out_.add_failed_part(part, entries.error().message);
  mirrors::VolumeArchive archive(
      *root,
      [&]() -> Status {
        ES_TRY(const mirrors::Entries later, mirrors::scan_tree(*root, {}, never));
        const auto is_same = [](const auto& a, const auto& b) {
          return a.first == b.first && a.second.changed_at == b.second.changed_at;
        };
        if (std::ranges::equal(later, *entries, is_same)) return {};
        return conflict("it has changed meanwhile; stop the task that uses it");
      },
      path);
  return copy_source(part, archive);
}

Status DirectoryCopy::copy_volumes() {
  const volumes::VolumeStore store(settings_.data_dir + "/volumes");
  const auto all = store.list();
  if (!all.ok()) return out_.add_failed_part(part_of(PartKind::kVolume, "*"), all.error().message);
  for (const Volume& volume : *all) {
    if (is_bindable(volume) && !volume.labels.contains(kAnonymousLabel) &&
        (!volume.set_aside ||
         std::ranges::any_of(tables_.copies_named(volume.name),
                             [](const auto& copy) { return copy->state == CopyState::kBound; })))
      ES_CHECK(copy_volume(volume, store.data_path(volume.name)));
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
