#pragma once
// The configuration files through which systemd-networkd, wpa_supplicant, sshd and
// toolchains/image/provision apply BoardSettings.

#include <string>
#include <vector>

#include "services/shared/config/settings.h"

namespace es::config {

struct BoardFile {
  std::string path;  // below /run
  unsigned mode = 0644;
  std::string text;  // empty: the file must not exist
};

std::vector<BoardFile> board_files(const BoardSettings& board);

}  // namespace es::config
