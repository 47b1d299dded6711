#pragma once
// A Compose file is a tree of YAML values.

#include "services/shared/yaml/yaml.h"

namespace es::client::compose {

using yaml::kMaxFileBytes;
using yaml::read_yaml;
using yaml::Value;
using yaml::write_yaml;

}  // namespace es::client::compose
