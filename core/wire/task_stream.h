#pragma once
// Messages for a byte stream between two nodes: for logs, `exec`, `port-forward`, volumes and
// upgrades. They use the same links as the core's messages (core/driver/envelope.h), but
// the node's step function never sees them.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/upgrade.h"
#include "core/model/volume_mirror.h"
#include "core/wire/backup_stream.h"
#include "core/wire/log_stream.h"

namespace es::wire {

// The bytes that each side may send before the other has acknowledged any. Limits the memory of a
// stream; fills 100 Mbit/s up to a round trip of 20 ms.
constexpr size_t kStreamWindowBytes = 256 * 1024;
constexpr size_t kMaxStreamSegmentBytes = 32 * 1024;

// What a stream to a task may be used for. All but kPortForward carry requests of the API.
enum class StreamPurpose : uint8_t { kInspect, kExec, kCopy, kPortForward };
constexpr auto enum_names(StreamPurpose) {
  using enum StreamPurpose;
  return std::array{EnumName{kInspect, "inspect"}, EnumName{kExec, "exec"}, EnumName{kCopy, "cp"},
                    EnumName{kPortForward, "port-forward"}};
}

struct TaskAccess {
  TaskId task;
  StreamPurpose purpose = StreamPurpose::kInspect;
  uint16_t port = 0;  // for kPortForward: a TCP port of the task

  static constexpr auto kFields =
      field_list(field(1, "Task", &TaskAccess::task), field(2, "Purpose", &TaskAccess::purpose),
                 field(3, "Port", &TaskAccess::port));
};

// The stream carries the requests of the API that export, import or remove this volume.
struct VolumeAccess {
  std::string volume;

  static constexpr auto kFields = field_list(field(1, "Volume", &VolumeAccess::volume));
};

// The stream carries the requests of the API that read the node's images, the labels of its volumes,
// the list of its containers, and what all these use.
struct NodeAccess {
  static constexpr auto kFields = field_list();
};

// The stream carries a bundle from a USB stick in a worker to a manager
// (docs/internals/formats/bundle.md#from-a-worker).
struct StickOffer {
  static constexpr auto kFields = field_list();
};

// With this as its first argument, the program serves such a stream on the socket kStickFd. The
// daemon's socket and its edgeswarm.conf follow.
constexpr std::string_view kStickProcessName = "edgeswarm-stick";
constexpr int kStickFd = 3;

// What a stream reaches. With an UpgradeOrder, it carries a bundle
// (docs/internals/formats/upgrade.md); with the ID of a mirror, which only a PassStream may name, a
// pass to that mirror. A StickOffer needs a PassStream, too.
using StreamTarget = std::variant<TaskAccess, VolumeAccess, NodeAccess, UpgradeOrder, LogRequest,
                                  VolumeMirrorId, BackupDestination, StickOffer>;

// A segment with nothing set is a keepalive; the node's first one accepts the stream.
struct StreamSegment {
  std::string data = {};            // at most kMaxStreamSegmentBytes
  uint64_t acknowledged_bytes = 0;  // the receiver of this segment may send so many more
  bool is_end = false;              // no data follows in this direction
  bool is_reset = false;            // the stream is over in both directions
  std::string error = {};           // with `is_reset`: why; may be empty
  // Counts the segments of one direction from 0. A gap resets the stream: links may lose messages.
  uint64_t sequence = 0;
  bool has_more = false;  // in a stream of logs: the batch continues in the next segment
  // With `is_reset`: a mirror takes no pass, because it is being exported.
  bool is_exported = false;
  // In the segment that accepts a stream: the other node may dial a connection for it with this number.
  uint64_t ticket = 0;
  bool has_moved = false;  // all further data of this direction is on that connection

  static constexpr auto kFields = field_list(
      field(1, "Data", &StreamSegment::data),
      field(2, "Acknowledged", &StreamSegment::acknowledged_bytes),
      field(3, "End", &StreamSegment::is_end), field(4, "Reset", &StreamSegment::is_reset),
      field(5, "Error", &StreamSegment::error), field(6, "Sequence", &StreamSegment::sequence),
      field(7, "More", &StreamSegment::has_more), field(8, "Exported", &StreamSegment::is_exported),
      field(9, "Ticket", &StreamSegment::ticket), field(10, "Moved", &StreamSegment::has_moved));
};

// From the manager to the node. `stream` is the manager's number for it.
struct StreamInput {
  uint64_t stream = 0;
  StreamSegment segment;
  std::optional<StreamTarget> open = {};  // only in the first message

  static constexpr auto kFields =
      field_list(field(1, "Stream", &StreamInput::stream),
                 field(2, "Segment", &StreamInput::segment), field(3, "Open", &StreamInput::open));
};

// From the node to the manager.
struct StreamOutput {
  uint64_t stream = 0;
  StreamSegment segment;

  static constexpr auto kFields = field_list(field(1, "Stream", &StreamOutput::stream),
                                             field(2, "Segment", &StreamOutput::segment));
};

// A message of a stream that carries a pass to a mirror (docs/internals/formats/volume-pass.md), or a
// stick's bundle. Any node may open one. Being another kind of message, it can never reach a task.
struct PassStream {
  std::variant<StreamInput, StreamOutput> message;

  static constexpr auto kFields = field_list(field(1, "Message", &PassStream::message));
};

}  // namespace es::wire
