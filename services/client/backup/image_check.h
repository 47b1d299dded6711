#pragma once
// ImageCheck: compares an archive of `image save` with the images that a backup has asked a node for,
// while the archive passes through. A worker can send anything.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/socket_pair.h"

namespace es::client::backup {

class ImageCheck {
 public:
  // `digests`: of configurations or indexes. `pipe`: blocking.
  ImageCheck(std::vector<std::string> digests, os::SocketPair pipe);
  ~ImageCheck() { static_cast<void>(finish().ok()); }

  void add(std::string_view bytes) const;
  // Errors: kInvalid unless the archive has each digest, and all layers of its images.
  Status finish();

 private:
  os::SocketPair pipe_;
  Status result_ =
      Error{Errc::kIo, "cannot start a thread to check it"};  // the job's, until finish()
  loop::Jobs reader_;
};

}  // namespace es::client::backup
