#pragma once
// SD cards among the disks of this machine, and the queue that suits them
// (docs/guide/data/cards.md#commits-beside-a-busy-writer).

#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::os {

// Returns the directories of the SD cards in sysfs. `named` is the kernel's name of a further disk that
// counts as one, such as "sda" for a card in a USB reader; it may be empty.
std::vector<std::string> cards(const std::string& named, const std::string& sysfs = "/sys");

// `path` is a file or a block device.
bool is_on_card(const std::string& path, const std::string& named);

// Returns the files and devices to which the kernel swaps.
std::vector<std::string> swap_paths();

// Gives a card a short queue of small requests, so that a commit waits only for a few of another
// program's writes. Changes nothing if the owner has chosen a scheduler or a shorter queue. Blocks
// until the card has finished its present requests. Errors: kIo.
Status shorten_queue(const std::string& card);

}  // namespace es::os
