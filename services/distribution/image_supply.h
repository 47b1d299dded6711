#pragma once
// ImageSupply: implements the port with this name. Each image has a job, so the loop never waits.

#include <cstdint>
#include <list>
#include <map>
#include <string>

#include "services/distribution/fetch.h"

namespace es::distribution {

struct SupplyOptions {
  registry::Settings registries;
  int64_t share_bytes_per_second;
};

class ImageSupply final : public ports::ImageSupply {
 public:
  static constexpr size_t kMaxThreads = 16;  // for tasks, and as many for clients; other jobs wait

  ImageSupply(loop::Loop& loop, const loop::Post& post, ClusterLink& link,
              images::LocalImages& images, SupplyOptions options,
              std::function<void(const std::string&)> log);

  void obtain(TaskId task, ports::ImageWish wish, Done<void> done) override;
  void give_up(TaskId task) override;
  std::function<void()> pull(ports::ImageWish wish, OnProgress on_progress,
                             Done<std::string> done) override;
  void look_up(ports::ImageWish wish, Done<ports::RegistryEntry> done) override;
  void check_login(RegistryLogin login, Done<void> done) override;

  Exchange& exchange() { return exchange_; }
  size_t job_count() const { return for_tasks_.count() + for_clients_.count(); }
  uint64_t evictions() const { return installer_.evictions(); }

 private:
  struct Need {
    ports::ImageWish wish;
    uint64_t job = 0;
    std::multimap<TaskId, Done<void>> tasks;
  };

  void finish(std::list<Need>::iterator need, Status fetched);

  images::LocalImages& images_;
  const SupplyOptions options_;
  std::function<void(const std::string&)> log_;
  Exchange exchange_;
  Installer installer_;
  const Fetch::Means means_{options_.registries, exchange_, installer_};
  std::list<Need> needs_;
  loop::Jobs for_tasks_;  // last: their threads use all of the above
  loop::Jobs for_clients_;
};

}  // namespace es::distribution
