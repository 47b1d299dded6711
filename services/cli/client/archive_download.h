#pragma once
// Saves an archive that the daemon sends.

#include <string>

#include "core/base/result.h"

namespace es::cli {

// GETs `target`. Replaces `path` atomically and durably, because it may be on a USB stick that is
// about to be unplugged; empty: standard output. Errors: those of EngineClient::request(); kInvalid;
// kIo.
Status download_archive(const std::string& endpoint, const std::string& target,
                        const std::string& path);

}  // namespace es::cli
