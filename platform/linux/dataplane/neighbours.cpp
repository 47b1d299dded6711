#include "platform/linux/dataplane/neighbours.h"

#include <arpa/inet.h>

#include <string>

#include "core/base/text.h"
#include "core/model/ipv4.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

uint32_t default_gateway(std::string_view device) {
  // The file has a line for each task, but the default routes come first, the best one at the top.
  const std::string routes = os::read_small_file("/proc/net/route", 1'024).value_or("");
  for (const std::string_view line : split_nonempty(routes, '\n')) {
    // A line begins with the device, the destination and the gateway, in hexadecimal.
    const auto columns = split_nonempty(line, '\t');
    if (columns.size() < 3 || columns[1] != "00000000") continue;
    if (device.empty() || columns[0] == device)
      return ntohl(leading_number<uint32_t>(columns[2], 16));
  }
  return 0;
}

std::vector<uint32_t> cached_neighbours(std::string_view device) {
  constexpr size_t kMaxCacheBytes = 64 << 10;  // about 800 entries
  const std::string cache = os::read_small_file("/proc/net/arp", kMaxCacheBytes).value_or("");
  std::vector<uint32_t> neighbours;
  for (const std::string_view line : split_nonempty(cache, '\n')) {
    const auto columns = split_nonempty(line, ' ');
    if (columns.empty() || columns.back() != device) continue;
    if (const auto ip = parse_ipv4(columns.front())) neighbours.push_back(*ip);
  }
  return neighbours;
}

}  // namespace es::dataplane
