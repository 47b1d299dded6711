#include "services/cli/output_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"

namespace es::cli {

Status write_output_file(const std::string& path, const std::function<Status(int file)>& write) {
  struct stat existing{};
  if (lstat(path.c_str(), &existing) == 0 && !S_ISREG(existing.st_mode))
    return invalid(path + " is not a regular file; redirect standard output instead");
  std::string temp_path = path + ".XXXXXX";
  const os::FileHandle file(mkstemp(temp_path.data()));
  if (!file) return os::os_error("cannot create " + path);
  Status saved = write(file.get());
  if (saved.ok())
    saved = fsync(file.get()) == 0
                ? os::rename_durably(temp_path, path.starts_with('/') ? path : "./" + path)
                : os::os_error("cannot write " + path);
  unlink(temp_path.c_str());
  return saved;
}

}  // namespace es::cli
