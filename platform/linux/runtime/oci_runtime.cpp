#include "platform/linux/runtime/oci_runtime.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>

#include "platform/linux/os/file.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/child_process.h"

namespace es::runtime {

namespace {

constexpr const char* kDirectories[] = {"/usr/local/bin", "/usr/bin", "/usr/local/sbin",
                                        "/usr/sbin",      "/bin",     "/sbin"};

OciRuntime::Kind kind_of(const std::string& path) {
  const std::string name = path.substr(path.rfind('/') + 1);
  return name.find("runc") != std::string::npos ? OciRuntime::Kind::kRunc : OciRuntime::Kind::kCrun;
}

// access(2) alone also accepts a directory, such as crun's sources beside this program.
bool executable(const std::string& path) {
  struct stat info = {};
  return stat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) && access(path.c_str(), X_OK) == 0;
}

// Empty if another user owns it: in a directory such as /tmp, anybody can put a file there.
std::string own_crun() {
  const std::string program = os::program_path();
  std::string crun = crun_path_for(program);
  struct stat ours = {};
  struct stat theirs = {};
  if (stat(program.c_str(), &ours) != 0 || lstat(crun.c_str(), &theirs) != 0) return {};
  return theirs.st_uid == ours.st_uid || theirs.st_uid == 0 ? crun : std::string();
}

std::optional<OciRuntime> find_installed(OciRuntime::Kind kind) {
  std::vector<std::string> paths;
  if (kind == OciRuntime::Kind::kCrun) paths = {own_crun(), kPackagedCrun};
  for (const std::string directory : kDirectories)
    paths.push_back(directory + "/" + std::string(name_of(kind)));
  const auto found = std::ranges::find_if(paths, executable);
  if (found == paths.end()) return std::nullopt;
  return OciRuntime{kind, *found};
}

std::vector<std::string> base_command(const OciRuntime& oci_runtime,
                                      const std::string& state_directory) {
  std::vector<std::string> command = {oci_runtime.path};
  if (oci_runtime.kind == OciRuntime::Kind::kCrun) command.push_back("--cgroup-manager=cgroupfs");
  command.insert(command.end(), {"--root", state_directory});
  return command;
}

}  // namespace

Result<OciRuntime> find_oci_runtime(const std::string& configured) {
  if (!configured.empty()) {
    if (configured[0] != '/')
      return invalid("the path of the container runtime must be absolute: " + configured);
    if (!executable(configured)) return not_found("no container runtime at " + configured);
    return OciRuntime{kind_of(configured), configured};
  }
  for (const auto kind : {OciRuntime::Kind::kCrun, OciRuntime::Kind::kRunc}) {
    if (const auto found = find_installed(kind)) return *found;
  }
  return not_found("no container runtime found: install crun (apt install crun) or runc");
}

OciRuntime find_creator(const OciRuntime& current, const std::string& recorded_path,
                        const std::string& state_path) {
  if (executable(recorded_path)) return {kind_of(recorded_path), recorded_path};
  // The recorded runtime has been uninstalled or moved, so its state shows which kind it was.
  OciRuntime::Kind kind = current.kind;
  if (os::exists(state_path + "/status")) kind = OciRuntime::Kind::kCrun;
  if (os::exists(state_path + "/state.json")) kind = OciRuntime::Kind::kRunc;
  if (kind == current.kind) return current;
  return find_installed(kind).value_or(OciRuntime{
      kind, recorded_path.empty() ? "/usr/bin/" + std::string(name_of(kind)) : recorded_path});
}

std::vector<std::string> run_command(const OciRuntime& oci_runtime,
                                     const std::string& state_directory, const std::string& bundle,
                                     const std::string& name, bool has_terminal) {
  std::vector<std::string> command = base_command(oci_runtime, state_directory);
  command.insert(command.end(),
                 {"run", "--detach", "--bundle", bundle, "--pid-file", bundle + "/pid"});
  if (has_terminal) command.insert(command.end(), {"--console-socket", bundle + "/console"});
  command.push_back(name);
  return command;
}

std::vector<std::string> exec_command(const OciRuntime& oci_runtime,
                                      const std::string& state_directory,
                                      const std::string& process_file, const std::string& pid_file,
                                      const std::string& name) {
  std::vector<std::string> command = base_command(oci_runtime, state_directory);
  command.insert(command.end(),
                 {"exec", "--detach", "--process", process_file, "--pid-file", pid_file, name});
  return command;
}

std::string parse_version(std::string_view output) {
  constexpr std::string_view kWord = " version ";
  const std::string_view line = output.substr(0, output.find('\n'));
  const size_t at = line.find(kWord);
  return at == std::string_view::npos ? std::string() : std::string(line.substr(at + kWord.size()));
}

std::string query_version(const OciRuntime& oci_runtime) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return {};
  const os::FileHandle reader(ends[0]);
  os::FileHandle writer(ends[1]);
  // A child's standard output is /dev/null; its first own file is 3. crun needs a state directory
  // even for this, and only root can create the default one.
  const auto child =
      spawn_child("/bin/sh", {"sh", "-c", "exec \"$0\" --root / --version >&3", oci_runtime.path},
                  {writer.get()});
  writer = os::FileHandle();
  if (!child.ok()) return {};
  std::array<char, 256> output{};  // the version is on the first line
  const ssize_t length = read(reader.get(), output.data(), output.size());
  waitpid(*child, nullptr, 0);
  return parse_version({output.data(), length > 0 ? static_cast<size_t>(length) : 0});
}

std::string parse_runtime_error(std::string_view output) {
  while (!output.empty() && (output.back() == ' ' || output.back() == '\n'))
    output.remove_suffix(1);
  constexpr std::string_view kMessage = "msg=\"";
  const size_t begin = output.rfind(kMessage);
  if (begin == std::string_view::npos) return std::string(output);
  std::string reason;
  for (size_t i = begin + kMessage.size(); i < output.size() && output[i] != '"'; ++i) {
    if (output[i] == '\\' && i + 1 < output.size()) ++i;
    reason += output[i];
  }
  return reason;
}

}  // namespace es::runtime
