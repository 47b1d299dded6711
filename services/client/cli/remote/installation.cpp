#include "services/client/cli/remote/installation.h"

#include <unistd.h>
#include <uv.h>

#include <climits>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/version_order.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/cli/remote/run_on_board.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/published_release.h"
#include "services/client/engine/ssh_process.h"
#include "services/shared/version/version.h"

namespace es::client::cli {

namespace {

// Prints "yes,arm64,PACKAGE VERSION,PROGRAM VERSION". After a power cut, the program may be there,
// but its package not configured.
constexpr const char* kInspectScript = R"sh(
command -v edgeswarm >/dev/null && found=yes || found=no
package= program=
case $(dpkg-query -W -f '${db:Status-Status}' edgeswarm 2>/dev/null) in
  half-* | unpacked) found=no ;;
  installed | triggers-*)
    package=$(dpkg-query -W -f '${Version}' edgeswarm)
    program=$(edgeswarm --version | cut -d' ' -f2) ;;
esac
echo "$found,$(dpkg --print-architecture 2>/dev/null),$package,$program")sh";

// Arguments: the package, and how its version must compare with `running`, which the caller sets.
// dpkg does not learn of an `upgrade`, so it would replace the program with an older one.
constexpr const char* kInstallFunction = R"sh(
install_package() {
  version=$(dpkg-deb --field "$1" Version) || return 1
  if dpkg --compare-versions "$version" "$2" "$running"; then
    dpkg --install --skip-same-version --refuse-downgrade "$1" >/dev/null
  else
    echo "WARNING: skipped the package of $version, because the board runs $running" >&2
  fi
}; )sh";

constexpr int kExitDoctorFailed = 3;

// The caller sets `line`. The file may lack its last line feed, and may later get a token. A
// board has only one root key, and keeps the one that it has.
constexpr const char* kTrustFunction = R"sh(
trust() (
  umask 077; file=/etc/edgeswarm.conf
  case $line in
    root-key*) known='[[:space:]]*root-key' signer="a key on the cluster's key list" ;;
    *) known=$line signer="your key" ;;
  esac
  [ -z "$line" ] || grep -qs "^$known" $file || { printf '\n%s\n' "$line" >>$file && sync $file &&
    echo "$(uname -n) now accepts upgrades and bundles that are signed with $signer."; }
); )sh";

// Arguments: the package or "". The caller defines the functions that it calls.
constexpr const char* kPrepareScript = R"sh(
[ -z "$1" ] || install_package "$1" ge || exit 1
if [ -n "$SUDO_USER" ] && getent group edgeswarm >/dev/null; then
  usermod -aG edgeswarm "$SUDO_USER" || exit 1
fi
trust || exit 1
findings=$(doctor) && status=0 || status=3
printf %s "$findings" | grep -v '^ok '
exit $status)sh";

bool has_old_package(const BoardSystem& system) {
  return !system.package_version.empty() &&
         is_older_version(system.package_version, system.program_version);
}

std::string install_function(const BoardSystem& system) {
  return "running=" + shell_quoted(system.program_version) + kInstallFunction;
}

// Returns the path of the package for the board. A download lasts as long as `release`.
Result<std::string> obtain_package(const Console& console, PublishedRelease& release,
                                   const BoardSystem& system, const Installation& wanted) {
  const std::string& version = has_old_package(system) ? system.program_version : wanted.version;
  if (!wanted.package.empty()) return find_package(wanted.package, version, system.architecture);
  const Status downloads = release.check_enabled();
  if (downloads.ok()) {
    console.out("Downloading edgeswarm " + one_line(version) + ".\n");
    auto got = release.open(version);
    if (got.ok()) got = release.fetch("edgeswarm_" + *got + "_" + system.architecture + ".deb");
    if (!got.ok()) return unavailable(got.error().message + ", or name a file with --package");
    return got;
  }
  const auto found = find_package("", version, system.architecture);
  if (!found.ok()) return not_found(found.error().message + " (" + downloads.error().message + ")");
  const std::string& file = *found;
  if (file.starts_with('/')) return file;
  // It is installed as root, and the current directory may be anybody's.
  const std::string question =
      "Install " + one_line(file) + " from the current directory as root? [y/N] ";
  if (isatty(STDIN_FILENO) == 1 && prompt(console, question, false) == "y") return file;
  return invalid("to install " + file +
                 " from the current directory, name it with --package; nothing was changed");
}

// Errors: kPrecondition if the package of the board is older than its program.
Status check_package(const SshUrl& url) {
  ES_TRY(const BoardSystem system, inspect_board(url));
  if (system.has_edgeswarm && !has_old_package(system)) return {};
  return precondition("name the package of the running version with --package");
}

// Installs the package of exactly the version that the board runs.
Status renew_package(const Console& console, const SshUrl& url, const BoardSystem& system,
                     const Installation& wanted) {
  if (wanted.locks_at_restart)
    return precondition(
        "an installation would lock this manager; use --package, and then unlock it");
  PublishedRelease release;
  ES_TRY(const std::string file, obtain_package(console, release, system, wanted));
  console.out("Installing " + one_line(file) + " on " + url.host + ".\n");
  ES_CHECK(run_as_root(console, url, install_function(system) + "install_package \"$1\" eq", file));
  return check_package(url);
}

// The board works with old units, so they are no reason to keep it out of a cluster or a context.
void warn_of_old_package(const Console& console, const SshUrl& url, const BoardSystem& system,
                         const Status& renewed) {
  if (renewed.ok()) return;
  console.warn(one_line("WARNING: " + url.host + " runs " + system.program_version +
                        " with the units of the older package " + system.package_version + ": " +
                        renewed.error().message) +
               "\n");
}

}  // namespace

// Knows the names that `./dev package` and `./dev release` give, and the place of `./dev install`.
Result<std::string> find_package(const std::string& given, const std::string& version,
                                 const std::string& architecture) {
  if (!given.empty() && !os::DirectoryReader(given)) return given;
  std::vector<std::string> directories{given};
  if (given.empty()) {
    std::string program(PATH_MAX, '\0');
    size_t size = program.size();
    program.resize(uv_exepath(program.data(), &size) == 0 ? size : 0);
    const std::string bin = program.substr(0, program.rfind('/'));
    directories = {".", "build/packages", bin, bin.substr(0, bin.rfind('/')) + "/share/edgeswarm"};
  }
  const std::string name = "edgeswarm_" + architecture + ".deb";
  const std::string of_release = "edgeswarm_" + version + "_" + architecture + ".deb";
  const std::string of_client =
      "edgeswarm_" + std::string(version::kVersion) + "_" + architecture + ".deb";
  for (const std::string& directory : directories) {
    for (const std::string& file : {of_release, of_client, name}) {
      const std::string path = directory + "/" + file;
      if (os::exists(path)) return path;
    }
  }
  return not_found("the board needs " + name + " or " + of_release + ", which is not in " +
                   joined_with(directories, " or ") + "; name the file with --package");
}

Result<BoardSystem> inspect_board(const SshUrl& url) {
  ES_TRY(const std::string line, query_board(url, kInspectScript));
  // The architecture and the version become parts of a path.
  if (line.find('/') != line.npos)
    return corrupt(url.to_string() + " reports an invalid architecture or version");
  const auto [found, rest] = cut_at(line, ',');
  const auto [architecture, versions] = cut_at(rest, ',');
  const auto [package, program] = cut_at(versions, ',');
  return BoardSystem{std::string(architecture), found == "yes", std::string(package),
                     std::string(program)};
}

Result<bool> prepare_board(const Console& console, const SshUrl& url, const BoardSystem& system,
                           const Installation& wanted) {
  const std::string& package = wanted.package;
  if (has_old_package(system) && package.empty())
    warn_of_old_package(console, url, system, renew_package(console, url, system, wanted));
  const std::string trust = "line=" + shell_quoted(wanted.key_setting) + kTrustFunction;
  if (wanted.is_member && package.empty()) {
    // A second laptop gets its context even without sudo.
    if (!wanted.key_setting.empty() && run_as_root(console, url, trust + "trust").value_or(1) != 0)
      console.warn("WARNING: cannot install your key for upgrades; that needs sudo on the board\n");
    return true;
  }
  PublishedRelease release;
  std::string file;
  if (!system.has_edgeswarm || !package.empty()) {
    if (system.architecture.empty())
      return unsupported("cannot install the package at " + url.to_string() +
                         ", which has no dpkg; see docs/guide/sites/boards.md");
    ES_TRY(file, obtain_package(console, release, system, wanted));
    console.out("Installing " + one_line(file) + " on " + url.host + ".\n");
  }
  const std::string doctor = "doctor() { " + edgeswarm_on_board(url) + " doctor --fix; }";
  ES_TRY(
      const int exit_code,
      run_as_root(console, url, install_function(system) + trust + doctor + kPrepareScript, file));
  if (has_old_package(system) && !package.empty())
    warn_of_old_package(console, url, system, check_package(url));
  end_shared_login(url);
  if (exit_code == 0 || exit_code == kExitDoctorFailed) return exit_code == 0;
  return Error{Errc::kIo, "the installation at " + url.to_string() +
                              " has failed; correct the error above, and repeat this command"};
}

}  // namespace es::client::cli
