#pragma once
// ConfigFile: a temporary edgeswarm.conf.

#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>

#include "core/base/assert.h"

namespace es::config {

class ConfigFile {
 public:
  explicit ConfigFile(const std::string& text) {
    ES_ASSERT(::close(::mkstemp(path.data())) == 0);
    std::ofstream(path) << text;
  }
  ~ConfigFile() { ::unlink(path.c_str()); }
  ConfigFile(const ConfigFile&) = delete;
  ConfigFile& operator=(const ConfigFile&) = delete;

  std::string path = "/tmp/es-config-XXXXXX";
};

}  // namespace es::config
