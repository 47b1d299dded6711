#include "services/daemon/host/docker_link.h"

#include <fcntl.h>
#include <unistd.h>

#include <string_view>
#include <tuple>

#include "platform/linux/os/file.h"

namespace es::daemon {

namespace {

constexpr const char* kDockerLinkPath = "/run/docker.sock";
// Relative, so that it also works in a task that binds /run at another path.
constexpr std::string_view kDockerLinkTarget = "edgeswarm/docker.sock";

}  // namespace

DockerLink::DockerLink(const std::string& socket)
    : is_default_(socket == "/run/" + std::string(kDockerLinkTarget)) {
  if (is_default_) std::ignore = symlink(kDockerLinkTarget.data(), kDockerLinkPath);
}

DockerLink::~DockerLink() {
  if (is_default_ && os::link_target(AT_FDCWD, kDockerLinkPath) == kDockerLinkTarget)
    unlink(kDockerLinkPath);
}

}  // namespace es::daemon
