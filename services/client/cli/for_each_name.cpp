#include "services/client/cli/for_each_name.h"

#include "core/base/printable.h"

namespace es::client::cli {

int for_each_name(const Console& console, const std::vector<std::string>& names,
                  const std::function<Status(const std::string& name)>& action) {
  int code = kExitSuccess;
  for (const std::string& name : names) {
    const Status status = action(name);
    if (status.ok()) continue;
    console.error("edgeswarm: " + one_line(status.error().message) + "\n");
    code = kExitFailure;
  }
  return code;
}

}  // namespace es::client::cli
