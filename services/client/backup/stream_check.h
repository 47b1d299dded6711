#pragma once
// StreamCheck: runs a check that reads its input on a thread, while the input arrives in a callback.

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/socket_pair.h"

namespace es::client::backup {

class StreamCheck {
 public:
  using Check = std::function<Status(layers::ByteSource&)>;

  // `pipe` is blocking. `check` need not read to the end.
  StreamCheck(Check check, os::SocketPair pipe);
  ~StreamCheck() { static_cast<void>(finish().ok()); }

  void add(std::string_view bytes) const;
  // Ends the input. Errors: those of the check; kIo.
  Status finish();

 private:
  os::SocketPair pipe_;
  // The job owns this until finish().
  Status result_ = Error{Errc::kIo, "cannot start a thread to check it"};
  loop::Jobs reader_;
};

}  // namespace es::client::backup
