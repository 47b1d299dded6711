#pragma once
// The configuration files through which systemd-networkd, wpa_supplicant and sshd apply
// BoardSettings.

#include <string>
#include <vector>

#include "services/cli/settings/settings.h"

namespace es::cli {

struct BoardFile {
  std::string path;  // below /run
  unsigned mode = 0644;
  std::string text;  // empty: the file must not exist
};

std::vector<BoardFile> board_files(const BoardSettings& board);

}  // namespace es::cli
