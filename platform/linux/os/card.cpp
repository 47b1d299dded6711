#include "platform/linux/os/card.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::os {

std::vector<std::string> cards(const std::string& named, const std::string& sysfs) {
  std::vector<std::string> found;
  for (const std::string& name : list_names(sysfs + "/block").value_or({})) {
    const std::string disk = sysfs + "/block/" + name;
    // The type of an eMMC chip is "MMC".
    if (name == named || read_small_file(disk + "/device/type").value_or("") == "SD\n")
      found.push_back(resolved_path(disk));
  }
  return found;
}

bool is_on_card(const std::string& path, const std::string& named) {
  const std::set<std::string> disks = disks_of(path);
  return std::ranges::any_of(cards(named),
                             [&](const std::string& card) { return disks.contains(card); });
}

std::vector<std::string> swap_paths() {
  const std::string table = read_small_file("/proc/swaps").value_or("");
  std::vector<std::string> paths;
  for (const std::string_view line : split_nonempty(table, '\n')) {
    if (line.starts_with('/')) paths.emplace_back(line.substr(0, line.find_first_of(" \t")));
  }
  return paths;
}

// The kernel has no shorter queue than this one. Smaller requests would cost a card a third of its speed.
Status shorten_queue(const std::string& card) {
  constexpr std::pair<const char*, int64_t> kSettings[] = {{"nr_requests", 4},
                                                           {"max_sectors_kb", 128}};
  if (!read_small_file(card + "/queue/scheduler").value_or("").contains("[mq-deadline]")) return {};
  for (const auto& [name, value] : kSettings) {
    const std::string file = card + "/queue/" + name;
    ES_TRY(const std::string present, read_small_file(file));
    if (leading_number<int64_t>(present) > value)
      ES_CHECK(write_small_file(file, std::to_string(value)));
  }
  return {};
}

}  // namespace es::os
