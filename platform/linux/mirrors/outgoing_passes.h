#pragma once
// OutgoingPasses: runs the passes from this node's volumes as jobs, and keeps their indexes in
// between. For the loop's thread. The functions are those of ports::Mirrors.

#include <atomic>
#include <functional>
#include <map>
#include <memory>

#include "core/base/log.h"
#include "core/ports/mirrors.h"
#include "platform/linux/mirrors/mirror_directory.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/volumes/freezer.h"
#include "platform/linux/volumes/local_volumes.h"

namespace es::mirrors {

struct BootDirectories;
struct TreeIndex;

// All of them outlive their user.
struct MirrorPorts {
  loop::Loop& loop;
  volumes::LocalVolumes& volumes;
  volumes::Freezer& freezer;
  NodeId self;
  // Returns a stream socket that leads to LocalMirrors::accept() on that node.
  std::function<void(NodeId, VolumeMirrorId, Done<os::FileHandle>)> connect;
  Logger log;
};

class OutgoingPasses {
 public:
  // Both arguments outlive this object.
  OutgoingPasses(const MirrorPorts& ports, ports::Mirrors::Listener* const& listener);
  ~OutgoingPasses();

  void start(const ports::MirrorPass& request);
  void finish(VolumeMirrorId mirror);
  void cancel(VolumeMirrorId mirror);

 private:
  struct Pass;
  class StoppingTasks;

  using Group = std::vector<std::shared_ptr<Pass>>;  // the first one stands for all

  Result<Origin> origin_of(const ports::MirrorPass& request) const;
  Status run(const loop::Job& job, const Group& group);
  void end(Pass& pass, const Status& status);
  void drop_unused_indexes();

  const MirrorPorts& ports_;
  ports::Mirrors::Listener* const& listener_;
  std::map<VolumeMirrorId, std::shared_ptr<Pass>> passes_;  // also the last one that has ended
  // By volume, until its first pass has succeeded. Only the queue of the volumes uses it.
  std::map<std::string, std::shared_ptr<const BootDirectories>> at_boot_;
  loop::Timer expiry_timer_;
  loop::Jobs jobs_;  // last: its threads end first
};

}  // namespace es::mirrors
