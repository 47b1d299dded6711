#pragma once
// Converts user and group names to numbers, with /etc/passwd and /etc/group of the image. The image
// is not trusted: its files are opened inside its root, even if they are links.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/open_inside.h"

namespace es::runtime {

struct ContainerUser {
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::vector<uint32_t> additional_gids;  // sorted, unique, including `gid`
  std::string home = "/";
};

// Resolves a user and its groups. `user`: "", "name", "uid", "name:group", "uid:gid". `groups`:
// additional names or numbers. `passwd`, `group`: the contents of the image's files; empty if there
// is none. Numbers need no entry. Errors: kInvalid, with Docker's message.
Result<ContainerUser> resolve_user(std::string_view user, const std::vector<std::string>& groups,
                                   std::string_view passwd, std::string_view group);

// Calls resolve_user() with /etc/passwd and /etc/group of `rootfs`. Errors: kInvalid, kIo.
Result<ContainerUser> resolve_user_in(const std::string& rootfs, std::string_view user,
                                      const std::vector<std::string>& groups);

// Returns the number of a group of the node, given as a number or as a name in its /etc/group.
std::optional<uint32_t> find_host_group(std::string_view group);

// Appends the numbers that `host_groups` have in the node's /etc/group, which owns the devices. A
// name that the node does not have is appended as it is, and is then looked up in the image.
std::vector<std::string> with_host_groups(std::vector<std::string> groups,
                                          const std::vector<std::string>& host_groups);

// Reads at most 1 MiB of a regular file inside `rootfs`. Resolves links as if `rootfs` were /.
// Returns "" if there is no such file. Errors: kIo.
Result<std::string> read_file_in_root(const std::string& rootfs, const char* path,
                                      os::Resolver resolver = os::Resolver::kKernel);

}  // namespace es::runtime
