#pragma once
// Archives between a client and the daemon: loading images, and saving what the daemon sends.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "services/client/console/console.h"
#include "services/shared/http/client.h"

namespace es::client {

// POST lists the layers of the node (docs/internals/formats/layer-delta.md). Docker's daemon
// responds with 404.
constexpr const char* kLayersTarget = "/edgeswarm/v1/layers";

// Returns a request for POST /images/load. The caller adds the archive to upload.
http::ClientRequest load_request(bool quiet);

// Prints the daemon's response, which has one JSON object per line. Errors: kIo if the response
// reports an error; kInvalid if it is not JSON.
Status print_load_response(const Console& console, std::string_view lines, bool quiet);

// GETs `target`, and writes the body to `file`. Errors: those of EngineClient::request(); kIo.
Status download_to(const std::string& endpoint, const std::string& target, int file);
// GETs `target`. Replaces `path` atomically and durably, because it may be on a USB stick that is
// about to be unplugged; empty: standard output. Errors: those of EngineClient::request(); kInvalid;
// kIo.
Status download_archive(const std::string& endpoint, const std::string& target,
                        const std::string& path);

}  // namespace es::client
