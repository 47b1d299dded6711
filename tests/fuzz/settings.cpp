// edgeswarm.conf. No value can add a line to the files that `edgeswarm provision` writes.

#include <algorithm>

#include "services/shared/config/board_files.h"
#include "services/shared/config/config_file.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::config::Settings settings;
  static_cast<void>(es::config::apply_config(es::fuzz::Input(data, size).view(), settings));
  const es::config::BoardSettings& board = settings.board;
  for (const es::config::BoardFile& file : es::config::board_files(board)) {
    const auto lines = static_cast<size_t>(std::ranges::count(file.text, '\n'));
    ES_ASSERT(lines <=
              11 + board.name_servers.size() + board.ssh_keys.size() + board.overlays.size());
    ES_ASSERT(file.text.find_first_of(std::string_view("\r\0", 2)) == std::string::npos);
  }
  return 0;
}
