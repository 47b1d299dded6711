// `backup schedule` and `backup run`. The leader makes the backups (services/daemon/backup).

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "services/client/backup/summary.h"
#include "services/client/cli/args/backup_flags.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/passphrase.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/console/inspect.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/backup.h"

namespace es::client::cli {

namespace {

constexpr const char* kBackupSchedulePath = "/edgeswarm/v1/backup/schedule";
constexpr Duration kBackupPollInterval = milliseconds(250);
constexpr size_t kBackupScheduleColumn = 13;

std::string backup_schedule_text(const schema::BackupOverview& backup, WallTime now) {
  const auto line = [](const char* name, const std::string& value) {
    return value.empty() ? "" : pretty_line(0, name, one_line(value), kBackupScheduleColumn);
  };
  const std::string contents = std::string("state") + (backup.has_images ? ", images" : "") +
                               (backup.has_volumes ? ", volumes" : "");
  // A run that has failed since may have found the base damaged.
  const char* const checked = !backup.error.empty() ? ""
                              : backup.is_verified  ? ", verified"
                                                    : ", read back, but not its base";
  const std::string last = backup.age_s ? age_text(seconds(*backup.age_s)) + " ago, " +
                                              human_size(backup.size_bytes) + checked
                                        : "none";
  const std::string next = !backup.next_at ? "when the clock is set"
                           : *backup.next_at <= now || backup.is_requested
                               ? "now"
                               : "in " + age_text(*backup.next_at - now);
  return line("Schedule", backup.schedule + " (" + backup.time_zone + ")") +
         line("Directory", backup.directory + " on " + backup.node) +
         line("Keep", std::to_string(backup.keep)) + line("Contents", contents) +
         line("Last backup", last) + line("File", backup.file) + line("Next run", next);
}

// Errors: kUnavailable if the backups do not work.
Result<int> show_backups(const Console& console, const schema::BackupOverview& backup) {
  console.out(backup_schedule_text(backup, console.now()));
  for (const std::string_view warning : split_nonempty(backup.warnings, '\n'))
    console.warn(backup::paragraph(console, std::string(warning)));
  if (!backup.undecided.empty())
    console.warn(backup::paragraph(console, "WARNING: the last backup " + backup.undecided));
  if (backup.is_node_removed) return unavailable("its node was removed; set the schedule again");
  if (backup.error.empty() && !backup.left_out.empty())
    return unavailable("the last backup " + backup.left_out);
  if (!backup.error.empty())
    return unavailable("the last backup has failed: " + backup.error +
                       "; `edgeswarm backup run` tries again");
  if (backup.overdue_s || !backup.has_clock)
    return unavailable("the backups are not made on time; see `edgeswarm status`");
  return kExitSuccess;
}

// A read waits for an election, and the new leader begins the run again.
Result<int> await_backup(const Console& console, EngineClient& engine) {
  console.err("Making a backup now. It goes on if you end this command.\n");
  for (;; sleep_for(kBackupPollInterval)) {
    ES_TRY(const auto backup, read_as<schema::BackupOverview>(engine.get(kBackupSchedulePath)));
    if (!backup.is_requested) return show_backups(console, backup);
  }
}

constexpr const char* kDetachBackupHelp = "Do not wait for the backup";

}  // namespace

Result<int> backup_schedule(Call& call) {
  BackupSpec spec;
  std::string node;
  std::string key_file;
  bool detaches = false;
  Syntax syntax(call, {"backup schedule --node pi-2 --dir /media/usb @daily", "backup schedule",
                       "backup schedule none"});
  syntax.text(node, "node", "NODE", "The node that stores the backups");
  declare_backup_spec(syntax, spec);
  declare_key_file(syntax, key_file);
  syntax.flag(detaches, "d,detach", kDetachBackupHelp);
  auto& words = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  if (words.empty() || words[0] == "none") {
    if (spec != BackupSpec() || !node.empty() || !key_file.empty() || detaches)
      return syntax.usage_error("these options need a schedule, such as \"0 3 * * *\" or @daily");
    if (words.empty()) {
      ES_TRY(const auto backup, read_as<schema::BackupOverview>(engine.get(kBackupSchedulePath)));
      return show_backups(call.console, backup);
    }
    ES_CHECK(engine.remove(kBackupSchedulePath));
    call.console.out("Removed the schedule and its passphrase. The files stay.\n");
    return kExitSuccess;
  }
  spec.schedule = words[0];
  if (node.empty() || spec.directory.empty())
    return syntax.usage_error("--node and --dir must say where the backups go");
  if (const Status valid = check_backup_spec(spec); !valid.ok())
    return syntax.usage_error(valid.error().message);
  ES_TRY(const Json found, engine.get("/nodes/" + path_escape(node)));
  spec.node = NodeId::parse(text_at(found, "/ID")).value_or(NodeId());
  ES_TRY(const crypto::Secret passphrase, read_new_passphrase(call.console, key_file));
  // A new connection, because the daemon closes one that is idle while the user types.
  engine = EngineClient(call.endpoint);
  ES_CHECK(engine.post(kBackupSchedulePath, json::write(schema::BackupScheduleRequest{
                                                spec, base64(passphrase.view())})));
  call.console.err(backup::paragraph(
      call.console,
      "The schedule is set. Keep the passphrase off the site, such as in a password manager: the "
      "cluster never shows it again, and without it, no backup can be restored."));
  return detaches ? kExitSuccess : await_backup(call.console, engine);
}

Result<int> backup_run(Call& call) {
  bool detaches = false;
  Syntax syntax(call, {"backup run"});
  syntax.flag(detaches, "d,detach", kDetachBackupHelp);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post(std::string(kBackupSchedulePath) + "/run"));
  return detaches ? kExitSuccess : await_backup(call.console, engine);
}

}  // namespace es::client::cli
