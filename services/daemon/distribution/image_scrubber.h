#pragma once
// ImageScrubber: finds the layers that this node's disk has damaged, and repairs them. It
// verifies an image when one of its tasks has failed, and all images once a week.
//
// It never removes a damaged image, and no task waits for the repair. The damage may be in a file
// that nobody reads, and the site may have no other copy.

#include <functional>
#include <map>
#include <set>
#include <string>

#include "core/base/backoff.h"
#include "core/ports/image_distribution.h"
#include "platform/linux/loop/timer.h"
#include "services/shared/images/local_images.h"

namespace es::daemon::distribution {

class ImageScrubber {
 public:
  // The start of the board has the card for itself. A board that is switched off each night still
  // gets its scrub.
  static constexpr Duration kFirstScrubDelay = minutes(10);
  static constexpr Duration kScrubInterval = hours(7 * 24);

  // Gets the layers of a pinned image that are not intact.
  using FetchImage = std::function<void(ports::PullRequest, Done<void>)>;
  // `loop` and `images` outlive the scrubber.
  ImageScrubber(loop::Loop& loop, const loop::Post& post, images::LocalImages& images,
                FetchImage fetch, Logger log);
  ~ImageScrubber() { images_.watch_mount_failures({}); }

  // Verifies the image, but ever more rarely if that is asked for again and again.
  void suspect(const std::string& image_id);
  // Begins a repair if the image is damaged. `login` is for its registry, and may be empty.
  void repair(const ports::Image& image, const RegistryLogin& login);

 private:
  struct Suspect {
    Backoff backoff{minutes(1), hours(24)};
    Instant not_before = {};
    bool is_waiting = false;
  };
  void verify_suspects();
  void scrub();
  void verify(std::set<std::string> diff_ids);
  Status rebuild_tables(const loop::Job& job, const std::string& diff_id);
  void repair_all();

  loop::Loop& loop_;
  images::LocalImages& images_;
  const FetchImage fetch_;
  Logger log_;
  std::map<std::string, Suspect> suspects_;         // by image ID; since the last scrub
  std::set<std::pair<std::string, bool>> repairs_;  // the image's ID, and whether it has a login
  Backoff repair_backoff_{seconds(10), minutes(30)};
  loop::Timer suspect_timer_;
  loop::Timer scrub_timer_;
  loop::Timer repair_timer_;
  loop::Jobs jobs_;
};

}  // namespace es::daemon::distribution
