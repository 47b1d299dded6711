#pragma once
// Resources: the objects of the daemon that outlive a membership. They, and this struct, also
// outlive each component that gets a reference to it.

#include "services/daemon/data_directory.h"
#include "services/daemon/host/containers.h"
#include "services/daemon/time/time_sync.h"
#include "services/daemon/upgrade/upgrader.h"

namespace es::daemon {

struct Resources {
  loop::Loop& loop;
  const config::Settings& settings;
  loop::Post post;
  Logger log;
  DataDirectory& data;
  HostMonitor& host;
  CurrentMember& member;
  images::LocalImages& images;
  distribution::ImageDistribution& image_distribution;
  Containers& containers;
  Upgrader& upgrader;
  TimeSync& time;
};

}  // namespace es::daemon
