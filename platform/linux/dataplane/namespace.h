#pragma once
// NetworkNamespace: the network namespace of a task, bind-mounted on a file. It exists until the
// file is removed and the task's processes have ended. See network_namespaces(7).

#include <functional>
#include <string>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::dataplane {

// All functions change the namespace of the calling thread for a moment, and restore it before they
// return.
class NetworkNamespace {
 public:
  // Errors: kIo, also if the file exists.
  static Result<NetworkNamespace> create(const std::string& path);
  // Errors: kNotFound, kIo.
  static Result<NetworkNamespace> open(const std::string& path);
  // Runs `work` in a new namespace that ends with it. Errors: those of `work`, kIo.
  static Status run_temporary(const std::function<Status()>& work);
  // No effect if there is none.
  static void remove(const std::string& path);

  int descriptor() const { return file_.get(); }
  // Runs `work` in the namespace. Sockets that it opens stay there. Errors: those of `work`, kIo.
  Status run(const std::function<Status()>& work) const;
  // Opens a socket in the namespace, as socket(2) does. Empty after an error.
  os::FileHandle open_socket(int family, int type) const;

 private:
  explicit NetworkNamespace(os::FileHandle file) : file_(std::move(file)) {}

  os::FileHandle file_;
};

}  // namespace es::dataplane
