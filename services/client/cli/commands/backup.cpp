#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/backup/backup_path.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/restorer.h"
#include "services/client/backup/saved_volumes.h"
#include "services/client/backup/scheduled_files.h"
#include "services/client/backup/summary.h"
#include "services/client/backup/volume_export.h"
#include "services/client/backup/volume_restore.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/passphrase.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/onboard.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/console/listing.h"
#include "services/client/console/output_file.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/retired_tokens.h"

namespace es::client::cli {

namespace {

// After a forgotten word, the last one may name the passphrase's own file. The suffix alone is
// enough, so that a damaged backup does not hold up the next one.
Status check_backup_may_replace(const std::string& path) {
  if (path.ends_with(".backup")) return {};
  const os::FileHandle file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string start(backup::kBackupMagic.size(), '\0');
  if (file.get() < 0 || read(file.get(), start.data(), start.size()) < 0)
    return os::os_error("cannot read " + path);
  if (start == backup::kBackupMagic) return {};
  return invalid(path + " exists, and is not a backup; choose another file");
}

// The backup of another cluster may be all that is left of it, as after a new `init` on the only board.
Status keep_unless_of_same_cluster(const Console& console, const std::string& earlier,
                                   const std::string& latest, std::string_view passphrase) {
  const std::string cluster = backup::cluster_of_backup(earlier, passphrase);
  if (!cluster.empty() && cluster == backup::cluster_of_backup(latest, passphrase)) return {};
  std::string kept;
  for (int number = 1; kept.empty() || os::may_exist(kept); ++number)
    kept = earlier + ".earlier-" + std::to_string(number);
  ES_CHECK(os::rename_durably(earlier, kept.starts_with('/') ? kept : "./" + kept));
  console.warn(backup::paragraph(
      console, "WARNING: " + earlier +
                   " was no backup of this cluster with this passphrase, and is kept as " + kept +
                   "."));
  return {};
}

// Returns the number of parts that are incomplete.
size_t warn_of_incomplete_parts(const Console& console,
                                const std::vector<backup::ListedPart>& parts) {
  size_t count = 0;
  for (const backup::ListedPart& listed : parts) {
    if (listed.end.is_sound()) continue;
    console.warn(backup::paragraph(console, "WARNING: " + backup::incomplete_text(listed)));
    ++count;
  }
  return count;
}

// Returns the file, or standard input for "-". Errors: kInvalid, kNotFound, kIo.
Result<os::FileHandle> open_backup(const std::string& path, const std::string& key_file) {
  if (path != "-") return os::open_file(path, O_RDONLY);
  if (key_file.empty()) return invalid("standard input has the backup, so --key-file is needed");
  return os::FileHandle(dup(STDIN_FILENO));
}

// A restore reads the file twice. The copy of a pipe is still encrypted.
Result<os::FileHandle> make_seekable(os::FileHandle file) {
  if (lseek(file.get(), 0, SEEK_CUR) == 0) return file;
  layers::FilePart pipe(std::move(file));
  return copy_to_temporary_file(pipe);
}

os::FileHandle from_start(const os::FileHandle& file) {
  lseek(file.get(), 0, SEEK_SET);
  return os::FileHandle(dup(file.get()));
}

// A name from `backup ls` that is no file here is read from the disk of the schedule.
bool is_on_backup_disk(const std::string& path) {
  return backup::is_scheduled_name(path) && !os::exists(path);
}

// With Reading::kAll, no part can be read afterwards, so that a pipe needs no copy.
Result<std::shared_ptr<backup::BackupReader>> open_named(Call& call, const std::string& path,
                                                         const std::string& key_file,
                                                         backup::Reading reading) {
  ES_TRY(os::FileHandle file,
         is_on_backup_disk(path) ? os::FileHandle() : open_backup(path, key_file));
  // A local file must open while no board answers.
  if (!file) ES_CHECK(select_manager(call));
  ES_TRY(const auto passphrases, read_passphrases(call.console, key_file));
  const bool is_scheduled = !file;
  if (!is_scheduled && reading == backup::Reading::kAll && passphrases.size() == 1)
    return backup::open_with_base(std::move(file), path, passphrases[0].view(), reading);
  if (!is_scheduled) {
    ES_TRY(file, make_seekable(std::move(file)));
  }
  return open_with_any(passphrases, [&](std::string_view passphrase) {
    return is_scheduled ? backup::open_scheduled(call.endpoint, path, passphrase, reading)
                        : backup::open_with_base(from_start(file), path, passphrase, reading);
  });
}

// The result must not outlive `file`. Damaged data is only a warning here, because the user has named it.
Result<backup::RestoreSource> find_saved_volume(const Console& console, backup::BackupReader& file,
                                                const std::string& name, const std::string& node,
                                                backup::ArchiveForm form) {
  std::vector<const backup::ListedPart*> copies;
  for (const backup::ListedPart& listed : file.parts()) {
    const backup::Part& part = listed.part;
    const bool is_meant = node.empty() || node == part.hostname || node == part.node.to_string();
    if (is_meant && std::ranges::count(part.volumes, name, &backup::SavedVolume::name) > 0)
      copies.push_back(&listed);
  }
  // A volume is saved again, without the member of its group that has failed.
  const auto has_failed = [](const backup::ListedPart* listed) {
    return !listed->end.error.empty();
  };
  if (!std::ranges::all_of(copies, has_failed)) std::erase_if(copies, has_failed);
  if (std::ranges::all_of(copies, has_failed)) copies.resize(std::min<size_t>(copies.size(), 1));
  if (copies.empty())
    return not_found("the backup has no such volume" + (node.empty() ? "" : " from " + node) +
                     ": " + name + "; see `edgeswarm backup inspect`");
  if (copies.size() > 1)
    return invalid("the backup has several copies of it; choose one with --node");
  const backup::ListedPart& listed = *copies.front();
  if (!listed.end.error.empty()) return unavailable(backup::incomplete_text(listed));
  warn_of_incomplete_parts(console, {listed});
  const auto volume = std::ranges::find(listed.part.volumes, name, &backup::SavedVolume::name);
  ES_TRY(const state::Tables tables, backup::tables_of(file));
  // This authenticates the part, so a damaged one is refused before any volume is changed.
  const auto archive = std::make_shared<std::unique_ptr<layers::ByteSource>>();
  ES_TRY(*archive, backup::open_volume(file, listed, *volume, form));
  return backup::RestoreSource{
      name,
      volume->labels,
      [&file, &listed, volume, archive, form] {
        return *archive ? Result<std::unique_ptr<layers::ByteSource>>(std::move(*archive))
                        : backup::open_volume(file, listed, *volume, form);
      },
      volume->record,
      backup::place_of(tables, listed.part, *volume),
      backup::is_global_directory(tables, listed.part, *volume) ? listed.part.hostname : ""};
}

// `words`: the backup, and the volumes. `new_name`: for the only volume; empty: each keeps its own.
Status restore_from_backup(Call& call, const std::vector<std::string>& words,
                           const std::string& key_file, const std::string& node,
                           const std::string& new_name) {
  ES_TRY(const auto file, open_named(call, words[0], key_file, backup::Reading::kAsNeeded));
  std::vector<backup::RestoreSource> sources;
  for (size_t i = 1; i < words.size(); ++i) {
    ES_TRY(sources.emplace_back(),
           find_saved_volume(call.console, *file, words[i], node, backup::ArchiveForm::kForImport));
  }
  // It is new data, or it would be a rival of the volume that is in use, and get its mirror.
  if (!new_name.empty()) sources[0] = {new_name, {}, sources[0].open_archive};
  return backup::restore_volumes(call.console, call.endpoint, sources, node);
}

// The archive is complete before anything is imported.
Result<std::unique_ptr<layers::ByteSource>> export_to_temporary_file(const Call& call,
                                                                     const std::string& volume) {
  ES_TRY(const os::FileHandle file, open_temporary_file());
  ES_CHECK(backup::export_volume(call.endpoint, {volume}, file.get(), os::temporary_directory()));
  return std::unique_ptr<layers::ByteSource>(std::make_unique<layers::FilePart>(from_start(file)));
}

// `words`: pairs of a source and the volume that gets its data.
Status restore_from_volumes(const Call& call, const std::vector<std::string>& words,
                            const std::string& node) {
  std::vector<backup::RestoreSource> sources;
  for (size_t i = 0; i < words.size(); i += 2) {
    if (!node.empty()) ES_CHECK(backup::check_volume_on_node(call.endpoint, words[i + 1], node));
    sources.push_back({words[i + 1], {}, [&call, source = words[i]] {
                         return export_to_temporary_file(call, source);
                       }});
  }
  return backup::restore_volumes(call.console, call.endpoint, sources, node);
}

}  // namespace

static const char* scope_text(const backup::Selection& selection) {
  if (selection.has_volumes) return selection.has_images ? "" : ", without images";
  return selection.has_images ? ", without volumes" : ", without images and volumes";
}

Result<int> backup_create(Call& call) {
  std::string key_file;
  std::string directory;
  backup::Selection selection;
  Syntax syntax(call, {"backup create /media/usb/site.backup",
                       "backup create -k site.key - | ssh nas 'cat > site.backup'",
                       "backup create --data-dir /mnt/var/lib/edgeswarm rescued.backup"});
  declare_key_file(syntax, key_file);
  bool has_bind_volumes = false;
  declare_backup_contents(syntax, selection.has_images, selection.has_volumes, has_bind_volumes);
  syntax.text(directory, "data-dir", "DIR",
              "Read the data directory of a manager whose daemon does not start");
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (has_bind_volumes && (!selection.has_volumes || !directory.empty()))
    return syntax.usage_error("--bind-volumes works neither with --no-volumes nor with --data-dir");
  if (!directory.empty() && call.onboard == nullptr)
    return needs_board("a backup of a data directory");
  const bool is_standard_output = paths[0] == "-";
  if (is_standard_output && call.console.is_terminal)
    return syntax.usage_error("standard output is a terminal; name a file, or redirect it");
  // The earlier file may have the only copy of what this one lacks.
  struct stat earlier{};
  const bool replaces =
      !is_standard_output && lstat(paths[0].c_str(), &earlier) == 0 && S_ISREG(earlier.st_mode);
  if (replaces && !directory.empty())
    return conflict(paths[0] + " exists, and --data-dir saves only one board; name a new file");
  if (replaces && earlier.st_size > 0) ES_CHECK(check_backup_may_replace(paths[0]));

  ES_TRY(const crypto::Secret passphrase, read_new_passphrase(call.console, key_file));
  std::vector<backup::ListedPart> parts;
  uint64_t size_bytes = 0;
  const auto write = [&](int file) -> Status {
    const auto sink = [&](std::string_view bytes) {
      size_bytes += bytes.size();
      return os::write_all(file, bytes) ? Status() : os::os_error("cannot write the backup");
    };
    ES_TRY(auto records, backup::SealedWriter::open(sink, passphrase.view()));
    backup::BackupWriter out(std::move(records));
    if (struct stat info{}; fstat(file, &info) == 0 && S_ISREG(info.st_mode)) {
      selection.room_bytes = [file] { return os::disk_space(file).spare_bytes(); };
      if (call.endpoint.starts_with('/'))
        selection.directory =
            layers::parent_path(os::link_target(AT_FDCWD, "/proc/self/fd/" + std::to_string(file)));
    }
    if (directory.empty())
      ES_CHECK(copy_cluster(call.console, call.endpoint, selection, nullptr, out));
    else
      ES_CHECK(call.onboard->copy_data_directory(call.console, directory, selection, out));
    parts = out.parts();
    return out.finish();
  };
  const std::string path = replaces ? paths[0] + ".incomplete" : paths[0];
  ES_CHECK(is_standard_output ? write(STDOUT_FILENO) : write_output_file(path, write));

  const auto named = [&](const std::string& file) {
    return (is_standard_output ? "the backup" : file) + " (" + human_size(size_bytes) + ")";
  };
  if (warn_of_incomplete_parts(call.console, parts) > 0)
    return unavailable("wrote " + named(path) + ", but it is incomplete");
  if (replaces && earlier.st_size > 0)
    ES_CHECK(keep_unless_of_same_cluster(call.console, paths[0], path, passphrase.view()));
  if (replaces)
    ES_CHECK(os::rename_durably(path, path.starts_with('/') ? paths[0] : "./" + paths[0]));
  call.console.err(
      backup::paragraph(call.console, "Wrote " + named(paths[0]) + scope_text(selection) + "."));
  if (!directory.empty()) call.console.err("It has no images or volumes of other boards.\n");
  return kExitSuccess;
}

Result<int> backup_inspect(Call& call) {
  std::string key_file;
  Syntax syntax(call, {"backup inspect /media/usb/site.backup"});
  declare_key_file(syntax, key_file);
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const auto verified, open_named(call, paths[0], key_file, backup::Reading::kAll));
  ES_TRY(const state::Tables tables, backup::tables_of(*verified));
  call.console.out(backup::summary_text(call.console, *verified, tables));
  if (warn_of_incomplete_parts(call.console, verified->parts()) == 0) return kExitSuccess;
  return unavailable("the backup is intact and can be restored, but is incomplete");
}

Result<int> backup_ls(Call& call) {
  std::string format;
  Syntax syntax(call, {"backup ls"});
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const std::vector<wire::StoredBackup> files, backup::list_scheduled(call.endpoint));
  Listing listing;
  listing.columns = {{"Name", "FILE"}, {"Size", "SIZE"}};
  for (const wire::StoredBackup& file : files)
    listing.rows.push_back({file.name, human_size(file.size_bytes)});
  // A name that is cut off to fit a table would be of no use.
  if (!format.empty()) {
    ES_CHECK(listing.print(call.console, format));
    return kExitSuccess;
  }
  for (const auto& row : listing.rows) call.console.out(one_line(row[0] + "  " + row[1]) + "\n");
  if (files.empty()) call.console.err("The schedule has made no backup yet.\n");
  return kExitSuccess;
}

Result<int> backup_extract(Call& call) {
  std::string key_file;
  std::string node;
  Syntax syntax(call, {"backup extract site.backup shop_db shop_db.tar",
                       "backup extract -k site.key site.backup shop_db | tar -t"});
  declare_key_file(syntax, key_file);
  syntax.text(node, "node", "NODE", "The node whose copy to extract, if there are several");
  auto& words = syntax.arguments(2, 3);
  if (const auto code = syntax.parse()) return *code;
  const bool is_standard_output = words.size() == 2 || words[2] == "-";
  if (is_standard_output && call.console.is_terminal)
    return syntax.usage_error("standard output is a terminal; name a file, or redirect it");

  ES_TRY(const auto file, open_named(call, words[0], key_file, backup::Reading::kAsNeeded));
  ES_TRY(const auto volume,
         find_saved_volume(call.console, *file, words[1], node, backup::ArchiveForm::kPlain));
  ES_TRY(const auto archive, volume.open_archive());
  const auto write = [&](int output) -> Status {
    for (layers::JoinedChunks chunks(*archive);;) {
      ES_TRY(const std::string_view chunk, chunks.next());
      if (chunk.empty()) return {};
      if (!os::write_all(output, chunk)) return os::os_error("cannot write the archive");
    }
  };
  ES_CHECK(is_standard_output ? write(STDOUT_FILENO) : write_output_file(words[2], write));
  return kExitSuccess;
}

Result<int> volume_restore(Call& call) {
  std::string key_file;
  std::string node;
  bool is_from_volume = false;
  Syntax syntax(call, {"volume restore /media/usb/site.backup shop_db shop_wal",
                       "volume restore --from-volume shop_db.mirror-4fjq8c1x shop_db"});
  declare_key_file(syntax, key_file);
  syntax.text(node, "node", "NODE", "The node whose copy to restore, if there are several");
  syntax.flag(is_from_volume, "from-volume", "Read volumes, not a backup: SOURCE VOLUME for each");
  std::string new_name;
  syntax.text(new_name, "as", "NAME", "Restore one volume under this name, beside the live data");
  auto& words = syntax.arguments(2, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  if (!new_name.empty() && (is_from_volume || words.size() != 2))
    return syntax.usage_error("--as takes a backup and one of its volumes");
  if (is_from_volume && !key_file.empty())
    return syntax.usage_error("--from-volume reads no backup; leave out --key-file");
  if (is_from_volume && words.size() % 2 != 0)
    return syntax.usage_error("--from-volume takes pairs; name a source before each volume");
  ES_CHECK(is_from_volume ? restore_from_volumes(call, words, node)
                          : restore_from_backup(call, words, key_file, node, new_name));
  if (!new_name.empty()) words[1] = new_name;
  for (size_t i = 1; i < words.size(); i += is_from_volume ? 2 : 1)
    call.console.out(words[i] + "\n");
  return kExitSuccess;
}

Result<int> backup_restore(Call& call) {
  std::string key_file;
  backup::RestoreOptions options;
  Syntax syntax(
      call, {"restore /media/usb/site.backup", "-H ssh://pi-4 restore -k site.key site.backup"});
  declare_key_file(syntax, key_file);
  declare_node_addresses(syntax, options.advertise_address, options.listen_address);
  syntax.text(options.data_path, "data-path-addr", "IP",
              "Address or interface for overlay traffic (default: the advertise address)");
  syntax.value("wait", "DURATION",
               "How long to wait for surviving boards before volumes are restored (default 30s)",
               [&options](const std::string& text) -> Status {
                 ES_TRY(options.survivor_timeout, parse_duration(text));
                 return options.survivor_timeout.ns < 0 ? invalid("must not be negative")
                                                        : Status();
               });
  syntax.flag(options.keeps_going, "keep-going",
              "Finish even if an image or a volume cannot be restored");
  syntax.flag(options.ignores_clock, "ignore-clock",
              "Restore although the board's clock is before the time of the backup");
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(os::FileHandle given, open_backup(paths[0], key_file));
  ES_CHECK(backup::check_board(call.endpoint));  // before the time that a large file takes
  ES_TRY(const auto passphrases, read_passphrases(call.console, key_file));
  ES_TRY(const os::FileHandle file, make_seekable(std::move(given)));
  const auto verify = [&](std::string_view passphrase) {
    return backup::open_with_base(from_start(file), paths[0], passphrase, backup::Reading::kAll);
  };
  ES_TRY(const auto verified, open_with_any(passphrases, verify));
  ES_CHECK(backup::restore_cluster(call.console, call.endpoint, options, *verified));
  if (const auto saved = backup::tables_of(*verified); saved.ok() && saved->cluster()) {
    note_retired_token(saved->cluster()->join_secrets.worker);
    note_retired_token(saved->cluster()->join_secrets.manager);
  }
  return kExitSuccess;
}

}  // namespace es::client::cli
