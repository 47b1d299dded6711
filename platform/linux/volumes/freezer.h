#pragma once
// Freezer: keeps the containers of a volume from writing. For the loop's thread.

#include <cstdint>
#include <memory>
#include <string>

#include <vector>
#include "core/base/done.h"
#include "core/base/time.h"

namespace es::volumes {

class Freezer {
 public:
  virtual ~Freezer() = default;

  // Freezes all containers that mount one of the volumes. Calls `done` later, when they are still, with the
  // time at which they are thawed in any case: kNever if none runs. Returns a ticket, for which
  // thaw() must be called, also after an error. Errors: kTimeout; kConflict if one runs and `timeout`
  // is 0; kUnavailable; kUnsupported; kIo.
  virtual uint64_t freeze(std::vector<std::string> volumes, Duration timeout,
                          Done<Instant> done) = 0;
  // `done` is not called afterwards. Errors: kTimeout if they were thawed earlier; kConflict if
  // another container has got the volume meanwhile.
  virtual Status thaw(uint64_t ticket) = 0;

  // Returns the first process of each running container that mounts the volume.
  virtual std::vector<int> processes_with(const std::string& volume) const = 0;

  // For a job that may outlive this object.
  std::weak_ptr<Freezer> weak() const { return self_; }

 private:
  const std::shared_ptr<Freezer> self_{this, [](Freezer*) {}};
};

}  // namespace es::volumes
