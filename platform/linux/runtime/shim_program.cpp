#include "platform/linux/runtime/shim_program.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "platform/linux/os/file.h"
#include "platform/linux/runtime/child_process.h"

namespace es::runtime {

namespace {

constexpr unsigned kMfdExec = 0x0010;  // MFD_EXEC, since Linux 6.3: makes the memfd executable

os::FileHandle make_memfd() {
  os::FileHandle memory(memfd_create("edgeswarm-shim", MFD_CLOEXEC | MFD_ALLOW_SEALING | kMfdExec));
  return memory ? std::move(memory)
                : os::FileHandle(memfd_create("edgeswarm-shim", MFD_CLOEXEC | MFD_ALLOW_SEALING));
}

// Without a command, the shim ends at once with code 2. This shows that it can be executed.
bool runs(const std::string& path) {
  const auto pid = spawn_child(path, {"edgeswarm-shim"}, {});
  if (!pid.ok()) return false;
  int status = 0;
  return waitpid(*pid, &status, 0) == *pid && WIFEXITED(status) && WEXITSTATUS(status) == 2;
}

}  // namespace

Result<ShimProgram> ShimProgram::make(std::string_view bytes, const std::string& directory) {
  if (os::FileHandle memory = make_memfd()) {
    const bool written = os::write_all(memory.get(), bytes) &&
                         fcntl(memory.get(), F_ADD_SEALS,
                               F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE) == 0;
    const std::string path = memory.proc_path();
    if (written && runs(path)) return ShimProgram(std::move(memory), path);
  }
  const std::string path = directory + "/edgeswarm-shim";
  unlink(path.c_str());  // running shims of an earlier daemon keep the old file
  ES_CHECK(os::create_file(path, bytes, 0700));
  if (!runs(path))
    return Error{Errc::kIo, "cannot execute the shim, neither from memory nor from " + path};
  return ShimProgram({}, path);
}

}  // namespace es::runtime
