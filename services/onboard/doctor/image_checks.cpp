// Asks a manager whether the loaded images of services would outlive a node
// (docs/internals/design/images.md#loaded-images).

#include <poll.h>

#include "services/client/console/document.h"
#include "services/onboard/doctor/checks.h"
#include "services/shared/schema/checks.h"

namespace es::client {

namespace {

// Right after a deploy, a small image is copied within this time.
constexpr int kCopyPollIntervalMs = 100;
constexpr int kMaxCopyPolls = 20;

}  // namespace

void check_image_copies(Report& report) {
  constexpr const char* kTopic = "images";
  if (!flag_at(report.info, "/Swarm/ControlAvailable")) return;
  schema::ImageCopies copies;
  for (int i = 0; i < kMaxCopyPolls && (i == 0 || !copies.errors.empty()); ++i) {
    if (i > 0) poll(nullptr, 0, kCopyPollIntervalMs);
    auto result = read_as<schema::ImageCopies>(report.engine.get("/edgeswarm/v1/image-copies"));
    if (!result.ok()) return report.add_note(kTopic, "not checked: " + result.error().message);
    copies = std::move(result).value();
  }
  if (copies.images == 0 || copies.copies < 2) return;
  report.add_results(kTopic, copies.errors, "each loaded image of a service is on two nodes");
}

}  // namespace es::client
