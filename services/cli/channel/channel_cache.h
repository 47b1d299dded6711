#pragma once
// ChannelCache: what a node remembers of a channel from one check to the next. It is a file in the
// run directory, so a check writes nothing to the card, and a reboot only costs one more header.

#include <cstdint>
#include <string>

#include "core/base/result.h"

namespace es::cli::channel {

struct ChannelCache {
  std::string url_digest;  // the URL itself may be secret
  // These describe the file that the server has sent last.
  std::string etag;
  std::string modified;
  uint64_t size_bytes = 0;  // 0: unknown
  std::string header;       // its first three lines
  bool is_damaged = false;  // a complete download did not match the header

  uint64_t failure_count = 0;  // of the timer's runs, in a row
  std::string awaited_claim;   // of another manager
  uint64_t wait_count = 0;     // the timer's runs that have found this claim

  // Returns an empty cache if the file is missing or belongs to another URL.
  static ChannelCache load(const std::string& path, const std::string& url);
  // Errors: kIo.
  Status save(const std::string& path) const;
};

}  // namespace es::cli::channel
