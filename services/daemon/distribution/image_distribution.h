#pragma once
// ImageDistribution: implements ports::ImageDistribution. The Distributor of the core decides the
// steps of a fetch, and each step is a job, so the loop never waits.

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <set>
#include <string>

#include "services/daemon/distribution/fetch.h"
#include "services/daemon/distribution/image_scrubber.h"

namespace es::daemon::distribution {

struct DistributionOptions {
  registry::Settings registries;
  int64_t share_bytes_per_second;
};

class ImageDistribution final : public ports::ImageDistribution, private Exchange::Worker {
 public:
  // Threads for the transfers of tasks, as many for their requests to registries, and as many for
  // clients; further jobs wait.
  static constexpr size_t kMaxThreads = es::distribution::Distributor::kMaxDownloads;

  ImageDistribution(loop::Loop& loop, const loop::Post& post, ClusterLink& link,
                    images::LocalImages& images, DistributionOptions options, Logger log);

  void ensure_image(TaskId task, ports::PullRequest request, Done<void> done) override;
  void cancel(TaskId task) override;
  void set_listener(Listener listener) override { listener_ = std::move(listener); }
  std::function<void()> pull(ports::PullRequest request, OnProgress on_progress,
                             Done<std::string> done) override;
  void resolve(ports::PullRequest request, Done<ports::RegistryEntry> done) override;
  uint64_t response_count(const std::string& reference) const override;
  void check_login(RegistryLogin login, Done<void> done) override;

  Exchange& exchange() { return exchange_; }
  ImageScrubber& scrubber() { return scrubber_; }
  size_t job_count() const {
    return for_tasks_.count() + for_registries_.count() + for_clients_.count();
  }
  uint64_t evictions() const { return images_.evictions(); }

 private:
  struct PendingPull {
    ports::PullRequest request;
    es::distribution::FetchId fetch = 0;
    std::multimap<TaskId, Done<void>> tasks;
    uint64_t transfer_job = 0;
    uint64_t registry_job = 0;
    std::string message = {};  // the last report
    bool has_lacked_room = false;
  };
  // An image for which the disk had no room. Another attempt would only download it again.
  struct Misfit {
    Error error;
    uint64_t room_bytes = 0;
    Instant retry_at;
    std::set<uint64_t> deploy_keys;  // of the requests that have had their attempt
  };

  void execute(const es::distribution::Action& action) override;
  void start_transfer(PendingPull& pending, const es::distribution::Action& action);
  uint64_t room_bytes() const;
  const Misfit* find_misfit(const ports::PullRequest& request);
  void report_progress();
  PendingPull remove(std::list<PendingPull>::iterator pending);

  void finish(std::list<PendingPull>::iterator pending, Status fetched);

  images::LocalImages& images_;
  const DistributionOptions options_;
  Logger log_;
  Exchange exchange_;
  Installer installer_;
  const Fetch::Context context_{options_.registries, exchange_, installer_};
  std::list<PendingPull> pending_pulls_;
  std::map<std::string, Misfit> misfits_;  // by reference
  Listener listener_;
  // By the hash of the registry's name, which bounds the memory. A collision only delays an error.
  std::array<uint64_t, 64> response_counts_{};
  loop::Timer progress_timer_;
  ImageScrubber scrubber_;
  loop::Jobs for_tasks_;  // last: their threads use all of the above
  loop::Jobs for_registries_;
  loop::Jobs for_clients_;
};

}  // namespace es::daemon::distribution
