#include "services/daemon/host/docker_link.h"

#include <unistd.h>

#include <string_view>
#include <tuple>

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
  char target[kDockerLinkTarget.size() + 1];
  const ssize_t size = is_default_ ? readlink(kDockerLinkPath, target, sizeof target) : -1;
  if (size > 0 && std::string_view(target, static_cast<size_t>(size)) == kDockerLinkTarget)
    unlink(kDockerLinkPath);
}

}  // namespace es::daemon
