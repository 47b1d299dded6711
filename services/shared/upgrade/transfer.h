#pragma once
// Sends a bundle over a stream socket, from the command line to a manager, and from there to each
// node (docs/internals/formats/upgrade.md). The header goes first, so the receiver stores no byte
// of a bundle that it does not trust, or has already. All functions block. If the other side is
// gone or silent, they fail with kUnavailable.

#include <string>
#include <vector>

#include "platform/linux/os/blocking_socket.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::upgrade {

// Checks that `directory` can take a bundle of this size, and still leave room for the store and the
// tasks. Errors: kIo.
Status check_space_for_bundle(const std::string& directory, uint64_t size_bytes);

// Returns the parts that travel: programs and systems. They point into the manifest.
std::vector<const bundle::Part*> transferred_parts(const bundle::Manifest& manifest);

class Transfer {
 public:
  // Both outlive this object.
  Transfer(const os::FileHandle& socket, const os::Cancellation& cancellation);

  // The sender calls one of these. Errors: kPrecondition with the receiver's reason; kIo.
  Status send(const bundle::BundleFile& bundle) const;
  Status await_outcome() const;

  // The receiver calls these in this order, and may skip the first two. The header is not verified.
  Result<std::string> receive_header() const;
  // Writes the bundle to `path`, once it has verified it. `header` is parsed from `text`, and `only`
  // points into it. The other parts are holes in the file, and so is a system that the sender lacks
  // because no node needed it. Errors: kCorrupt, kIo.
  Status receive_parts(const bundle::Header& header, const std::string& text,
                       const std::string& path, const std::vector<const bundle::Part*>& only) const;
  void send_outcome(const Status& outcome) const;

 private:
  Result<std::string> read_some(size_t max_bytes) const;
  Result<std::string> read_lines(size_t count, size_t max_bytes) const;
  Status write(std::string_view bytes) const;
  // Returns the line without its end. Errors: the receiver's refusal.
  Result<std::string> read_reply() const;
  // Returns false if the sender lacks the part.
  Result<bool> receive_part(const bundle::Part& part, int file, const std::string& path) const;
  Status write_copy(const bundle::Header& header, const std::string& text, const std::string& path,
                    const std::vector<const bundle::Part*>& only) const;

  const os::BlockingSocket socket_;
};

}  // namespace es::upgrade
