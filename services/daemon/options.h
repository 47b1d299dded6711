#pragma once
// The options of `edgeswarm daemon`, from flags or from a file with `flag = value` lines.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/address.h"
#include "core/model/meta.h"
#include "services/cli/command.h"
#include "services/registry/settings.h"

namespace es::daemon {

struct Options {
  std::string data_dir = "/var/lib/edgeswarm";
  std::string store_dir() const { return data_dir + "/store"; }
  // This file exists while the data of a former cluster is being removed.
  std::string left_mark() const { return data_dir + "/left"; }
  std::string run_dir = "/run/edgeswarm";
  std::string hostname;  // empty: the machine's
  SocketAddress listen{"0.0.0.0", 2377};
  uint16_t gossip_port = 7946;
  Labels engine_labels;
  // What tasks can reserve; if not set, what the board can spare
  std::optional<int64_t> offered_memory_bytes;
  std::optional<int64_t> offered_cpu_nano;
  std::map<std::string, int64_t> generic_resources;  // kind -> count
  // Absolute path of crun or runc; empty: the installed one
  std::string runtime;
  registry::Settings registries;
  uint32_t store_alignment_bytes = 4096;
  int64_t share_bytes_per_second = 8 << 20;  // of images; two thirds of Fast Ethernet
};

// Reads the flags of `edgeswarm daemon`. Returns nothing if the daemon can start, or an exit code
// after help or an error.
std::optional<int> read_options(cli::Call& call, Options& options);

}  // namespace es::daemon
