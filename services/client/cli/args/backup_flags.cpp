#include "services/client/cli/args/backup_flags.h"

#include "core/base/base64.h"
#include "core/base/text.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/passphrase.h"
#include "services/client/spec/values.h"

namespace es::client::cli {

namespace {

// The words of a cron line need no quotes of their own.
Result<schema::BundledSchedule> parse_bundled_schedule(const std::string& text) {
  if (text == "none") return schema::BundledSchedule();
  const Command command{"backup schedule", "", "", "", nullptr, false};
  Console unused;
  Call call{command, {}, unused, ""};
  ES_TRY(call.arguments, split_words(text));
  BackupSpec spec;
  std::string node, key_file;
  Syntax syntax(call, {});
  syntax.text(node, "node", "NODE", "");
  declare_backup_spec(syntax, spec);
  declare_key_file(syntax, key_file);
  ES_TRY(const auto words, syntax.parse_flags());
  if (words.empty() || node.empty() || spec.directory.empty() || key_file.empty())
    return invalid(
        "must be `none`, or like \"@daily --node pi-1 --dir /media/BACKUP --key-file FILE\"");
  spec.schedule = joined_with(words, " ");
  ES_CHECK(check_backup_spec(spec));
  ES_TRY(const crypto::Secret passphrase, read_new_passphrase(unused, key_file));
  return schema::BundledSchedule{spec, node, base64(passphrase.view())};
}

}  // namespace

void declare_backup_spec(Syntax& syntax, BackupSpec& spec) {
  syntax.text(spec.directory, "dir", "DIR", "The directory on that node, such as on a USB disk");
  syntax.value("keep", "N", "How many backups to keep (default 7)",
               [&spec](const std::string& text) {
                 spec.keep = whole_number<uint32_t>(text).value_or(0);
                 return Status();
               });
  syntax.text(spec.time_zone, "timezone", "ZONE", "Time zone, such as Europe/Berlin (default UTC)");
  declare_backup_contents(syntax, spec.has_images, spec.has_volumes, spec.has_bind_volumes);
  syntax.flag(spec.allows_system_disk, "allow-system-disk",
              "Accept a directory on the disk from which the node runs");
}

void declare_bundled_schedule(Syntax& syntax, std::optional<schema::BundledSchedule>& schedule) {
  syntax.value("backup", "ARGUMENTS",
               "Set the site's backups, sealed; one word with the arguments of `backup schedule`",
               parse_into(schedule, parse_bundled_schedule));
}

}  // namespace es::client::cli
