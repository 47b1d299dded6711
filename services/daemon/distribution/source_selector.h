#pragma once
// SourceSelector: tells a running transfer which node to read from, and takes its reports. The
// decisions are those of core/distribution; the transfer never chooses, waits for, or gives up a
// source by itself. Use it only on the thread of the transfer's job.
//
// A transfer repeats these steps: it calls current(), sends one request (or one window of them) to
// that node, and reports the outcome.
//  - Data has arrived: received().
//  - The node is still fetching the image, and does not have that part yet: no report. The transfer
//    calls current() and asks again, within a few seconds. A source that stalls is replaced.
//  - The node does not reply, or lacks the image: failed().
// Any call of current() may return another node, which continues at the same position.
//
// To report a digest mismatch, or data that cannot be decoded, the transfer ends with kInvalid, and
// drops what it has cached of that layer. A new transfer then starts, from a node that does not
// pass on the data of others.
//
// Sources form a tree for each image, but images share layers. So a transfer should not take a lock
// that other transfers of this node need before its source has sent the first part of the layer.

#include <cstdint>

#include "core/base/result.h"
#include "core/wire/image_exchange.h"

namespace es::daemon::distribution {

class SourceSelector {
 public:
  virtual ~SourceSelector() = default;

  // Returns the source: its `node` and `address`. Its `image_id` is empty if it was still fetching
  // the image when it was chosen. Blocks while a failed source is being replaced. After an error,
  // the transfer must end.
  virtual Result<wire::ImageOffer> current() = 0;
  // `from` has sent a useful part of the image. `bytes`: how much of the image this completes,
  // before compression, and with the chunks that were found on this node. `from` is empty while the
  // transfer is busy with this node's own layers.
  virtual void received(NodeId from, uint64_t bytes) = 0;
  // `error`: kUnavailable if `from` does not reply, so that it may be tried again; any other code
  // if it cannot send the image. The user may see the message.
  virtual void failed(NodeId from, Error error) = 0;
};

}  // namespace es::daemon::distribution
