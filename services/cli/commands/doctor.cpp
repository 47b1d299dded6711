#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "platform/linux/board/board.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/commands/all.h"
#include "services/cli/doctor/examination.h"
#include "services/cli/client/document.h"
#include "services/cli/format/human.h"
#include "services/cli/settings/config_file.h"
#include "services/cli/args/syntax.h"

namespace es::cli {

namespace {

bool can_all_read(const std::string& path) {
  struct stat file = {};
  return stat(path.c_str(), &file) == 0 && (file.st_mode & S_IROTH) != 0;
}

void check_settings(Examination& exam, const std::string& path) {
  if (path.empty()) return;
  std::vector<std::string> troubles;
  const auto faults = take_config_file(path, exam.settings);
  if (!faults.ok()) {
    if (faults.error().code != Errc::kIo || exam.can_check("settings"))
      exam.judge("settings", faults.error().message, {});
    return;
  }
  for (const ConfigFault& fault : *faults) troubles.push_back(path + ": " + fault.sentence);
  const bool has_secret =
      !exam.settings.join_token.empty() || !exam.settings.board.wifi_password.empty();
  const bool is_exposed = has_secret && can_all_read(path);
  if (is_exposed)
    troubles.push_back("all users can read the secrets in " + path + "; run `chmod 600` on it");
  exam.judge_all("settings", troubles, path + " is correct");
  if (!is_exposed) return;
  exam.findings.back().fix = [path]() -> Result<std::string> {
    if (chmod(path.c_str(), 0600) != 0) return os::os_error("cannot set the mode of " + path);
    if (can_all_read(path))
      return invalid("all users can read the secrets in " + path +
                     "; mount its file system with fmask=0177");
    return "only its owner can read " + path + " now";
  };
}

// Also takes what only a running daemon knows.
void check_daemon(Examination& exam) {
  auto info = exam.engine.get("/info");
  if (!info.ok() && !exam.can_check("daemon")) return;
  if (!info.ok()) return exam.judge("daemon", info.error().message, {});
  exam.info = std::move(*info);
  if (const std::string directory = text_at(exam.info, "/DockerRootDir"); directory.starts_with('/'))
    exam.settings.data_dir = directory;
  exam.board.had_undervoltage |= flag_at(exam.info, "/Board/HadUndervoltage");
  exam.board.was_throttled |= flag_at(exam.info, "/Board/WasThrottled");
  const std::string state = text_at(exam.info, "/Swarm/LocalNodeState");
  const char* const role = flag_at(exam.info, "/Swarm/ControlAvailable") ? "running as a manager"
                                                                         : "running as a worker";
  exam.judge("daemon",
             state == "locked" ? "it is locked; run `edgeswarm unlock`"
                               : text_at(exam.info, "/Swarm/Error"),
             state == "active" ? role : "running; not in a cluster");
}

// The checks have found most of them, with the same words.
void add_other_warnings(Examination& exam) {
  for (const Json& warning : value_at(exam.info, "/Warnings")) {
    const std::string text = text_of(warning);
    const bool is_known = std::ranges::any_of(exam.findings, [&](const Finding& found) {
      return found.verdict != Verdict::kGood &&
             (text.ends_with(found.sentence) || found.sentence.starts_with(text));
    });
    if (!is_known) exam.note("daemon", text);
  }
}

void print_finding(const Console& console, const char* word, const Finding& finding) {
  constexpr size_t kWordColumns = 7;
  constexpr size_t kLeftColumns = 21;
  std::string left = word;
  left.resize(kWordColumns, ' ');
  left += finding.topic;
  const size_t width =
      console.is_terminal ? std::max<size_t>(static_cast<size_t>(console.columns), 40) : SIZE_MAX;
  for (const std::string& line : wrap(one_line(finding.sentence), width - kLeftColumns)) {
    left.resize(kLeftColumns, ' ');
    console.out(std::exchange(left, {}) + line + "\n");
  }
}

// Returns false if it is still wrong.
bool report(const Console& console, Finding finding, bool fixes) {
  if (finding.verdict != Verdict::kWrong) {
    print_finding(console, finding.verdict == Verdict::kGood ? "ok" : "note", finding);
    return true;
  }
  if (finding.fix && !fixes) finding.sentence += " (`edgeswarm doctor --fix` does this)";
  const auto fixed = finding.fix && fixes ? finding.fix() : invalid(finding.sentence);
  finding.sentence = fixed.ok() ? *fixed : fixed.error().message;
  print_finding(console, fixed.ok() ? "fixed" : "WRONG", finding);
  return fixed.ok();
}

}  // namespace

Result<int> doctor(Call& call) {
  bool fixes = false;
  std::string path;
  Syntax syntax(call, {"doctor", "doctor --fix"});
  syntax.flag(fixes, "fix",
              "Enable the memory controller in the boot line, and protect secrets in the settings");
  declare_config(syntax, path);
  if (const auto code = syntax.parse()) return *code;

  Examination exam{Engine(call.socket_path)};
  const auto hardware = board::make_board();
  exam.facts = hardware->facts();
  exam.readings = hardware->read();
  exam.board = hardware->description();
  exam.is_root = geteuid() == 0;
  check_settings(exam, path);
  follow_run_dir(call, exam.settings);
  exam.engine = Engine(call.socket_path);
  check_daemon(exam);
  check_system(exam);
  check_storage(exam);
  check_network(exam);
  add_other_warnings(exam);
  bool is_healthy = true;
  for (Finding& finding : exam.findings)
    is_healthy &= report(call.console, std::move(finding), fixes);
  return is_healthy ? kDone : kFailed;
}

}  // namespace es::cli
