#pragma once
// ContainerFilters: the filters of `docker ps`. It lives for one request.

#include <cstdint>
#include <string>
#include <vector>

#include "services/daemon/api/call.h"
#include "services/daemon/api/filters.h"

namespace es::daemon::api {

class ContainerFilters {
 public:
  // Errors: kInvalid for an unknown filter or value; those of find_container() for "before" and
  // "since".
  static Result<ContainerFilters> parse(const Call& call);

  // True if containers that do not run count, even without --all.
  bool includes_stopped() const { return filters_.has("status"); }
  // `summary` is the task's container_summary(). The filter "name" also matches the full name of
  // the task, so that the name of a service finds its containers.
  bool matches(const Backends& backends, const Task& task, bool is_holder,
               const Json& summary) const;

 private:
  struct PortRange {
    uint32_t first = 0;
    uint32_t last = 0;
    std::string protocol;
    const char* member = nullptr;  // of a port in the summary
  };

  Status add_port_ranges(const char* key, const char* member);
  bool matches_ports(const Json& ports) const;
  bool matches_usage(const Backends& backends, const Json& summary) const;

  Filters filters_;
  std::vector<PortRange> ports_;  // "publish" and "expose"; as in Docker, one match is enough
  std::vector<Task> before_;
  std::vector<Task> since_;
  bool excludes_tasks_ = false;
};

// The order of `docker ps`. Tasks of one batch have the same time.
bool is_newer_container(const Task& a, const Task& b);

}  // namespace es::daemon::api
