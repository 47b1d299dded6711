#pragma once
// Sends an image archive to the daemon, without what the node has
// (docs/internals/design/images.md#deltas).

#include <string>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/file_handle.h"
#include "services/shared/http/client.h"

namespace es::client {

// Creates a file without a name in $TMPDIR, or else in /var/tmp. Errors: kIo.
Result<os::FileHandle> open_temporary_file();

// Writes all of `source` to such a file, and returns that at its start. Errors: kIo; those of `source`.
Result<os::FileHandle> copy_to_temporary_file(layers::ByteSource& source);

// Reads the descriptor `archive` from its position, and returns the response to `request`, which is
// from load_request(). Sends the archive unchanged if a delta is impossible, useless, or refused
// because the node has changed meanwhile. Errors: those of EngineClient::request().
Result<http::Response> upload_archive(const std::string& endpoint, int archive,
                                      http::ClientRequest request);
// The same for an archive that can be read only once.
Result<http::Response> upload_archive(const std::string& endpoint, layers::ByteSource& archive,
                                      http::ClientRequest request);

}  // namespace es::client
