#include "services/client/cli/remote/installation.h"

#include <unistd.h>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "services/client/cli/remote/run_on_board.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/published_release.h"
#include "services/client/engine/ssh_process.h"
#include "services/shared/version/version.h"

namespace es::client::cli {

namespace {

// Prints "yes:arm64". After a power cut, the program may be there, but its package not configured.
constexpr const char* kInspectScript = R"sh(
case $(dpkg-query -W -f '${db:Status-Status}' edgeswarm 2>/dev/null) in
  half-* | unpacked) found=no ;;
  *) command -v edgeswarm >/dev/null && found=yes || found=no ;;
esac
echo "$found:$(dpkg --print-architecture 2>/dev/null)")sh";

constexpr int kExitDoctorFailed = 3;

// The caller sets `line`. The file may lack its last line feed, and may later get a token.
constexpr const char* kTrustFunction = R"sh(
trust() (
  umask 077; file=/etc/edgeswarm.conf
  [ -z "$line" ] || grep -qs "^$line" $file || { printf '\n%s\n' "$line" >>$file && sync $file &&
    echo "$(uname -n) now accepts upgrades and bundles that are signed with your key."; }
); )sh";

// Arguments: the package or "". The caller defines the functions `doctor` and `trust`.
constexpr const char* kPrepareScript = R"sh(
[ -z "$1" ] || dpkg --install --skip-same-version --refuse-downgrade "$1" >/dev/null || exit 1
if [ -n "$SUDO_USER" ] && getent group edgeswarm >/dev/null; then
  usermod -aG edgeswarm "$SUDO_USER" || exit 1
fi
trust || exit 1
findings=$(doctor) && status=0 || status=3
printf %s "$findings" | grep -v '^ok '
exit $status)sh";

// Knows the names that `./dev package` and `./dev release` give.
Result<std::string> find_package(const std::string& given, const std::string& architecture) {
  if (!given.empty() && !os::DirectoryReader(given)) return given;
  std::vector<std::string> directories{given};
  if (given.empty()) {
    const std::string program = os::program_path();
    directories = {".", "build/packages", program.substr(0, program.rfind('/'))};
  }
  const std::string name = "edgeswarm_" + architecture + ".deb";
  const std::string of_release =
      "edgeswarm_" + std::string(version::kVersion) + "_" + architecture + ".deb";
  for (const std::string& directory : directories) {
    for (const std::string& path : {directory + "/" + of_release, directory + "/" + name}) {
      if (os::exists(path)) return path;
    }
  }
  return not_found("the board needs " + name + " or " + of_release + ", which is not in " +
                   joined_with(directories, " or ") + "; name the file with --package");
}

}  // namespace

Result<BoardSystem> inspect_board(const SshUrl& url) {
  ES_TRY(const std::string line, query_board(url, kInspectScript));
  const auto [found, architecture] = cut_at(line, ':');
  // It becomes part of a path.
  if (architecture.find('/') != architecture.npos)
    return corrupt(url.to_string() + " reports an invalid architecture");
  return BoardSystem{std::string(architecture), found == "yes"};
}

Result<bool> prepare_board(const Console& console, const SshUrl& url, const BoardSystem& system,
                           const Installation& wanted) {
  const auto& [package, version, key_setting, is_member] = wanted;
  const std::string trust = "line=" + shell_quoted(key_setting) + kTrustFunction;
  if (is_member && package.empty()) {
    // A second laptop gets its context even without sudo.
    if (!key_setting.empty() && run_as_root(console, url, trust + "trust").value_or(1) != 0)
      console.err("WARNING: cannot install your key for upgrades; that needs sudo on the board\n");
    return true;
  }
  PublishedRelease release;
  std::string file;
  if (!system.has_edgeswarm || !package.empty()) {
    if (system.architecture.empty())
      return unsupported("cannot install the package at " + url.to_string() +
                         ", which has no dpkg; see docs/boards.md");
    if (package.empty() && has_release_url()) {
      console.out("Downloading edgeswarm " + one_line(version) + ".\n");
      auto got = release.open(version);
      if (got.ok()) got = release.fetch("edgeswarm_" + *got + "_" + system.architecture + ".deb");
      if (!got.ok()) return unavailable(got.error().message + ", or name a file with --package");
      file = *got;
    } else {
      ES_TRY(file, find_package(package, system.architecture));
    }
    // It is installed as root, and the current directory may be anybody's.
    const std::string question =
        "Install " + one_line(file) + " from the current directory as root? [y/N] ";
    if (package.empty() && !file.starts_with('/') &&
        (isatty(STDIN_FILENO) == 0 || prompt(console, question, false) != "y"))
      return invalid("to install " + file +
                     " from the current directory, name it with --package; nothing was changed");
    console.out("Installing " + one_line(file) + " on " + url.host + ".\n");
  }
  const std::string doctor = "doctor() { " + edgeswarm_on_board(url) + " doctor --fix; }";
  ES_TRY(const int exit_code, run_as_root(console, url, trust + doctor + kPrepareScript, file));
  end_shared_login(url);
  if (exit_code == 0 || exit_code == kExitDoctorFailed) return exit_code == 0;
  return Error{Errc::kIo, "the installation at " + url.to_string() +
                              " has failed; correct the error above, and repeat this command"};
}

}  // namespace es::client::cli
