#pragma once
// The routes of all resources. Each resource has its own file.

#include <span>

#include "services/daemon/api/router.h"

namespace es::daemon::api {

std::span<const Route> system_routes();
std::span<const Route> swarm_routes();
std::span<const Route> node_routes();
std::span<const Route> service_routes();
std::span<const Route> stack_routes();
std::span<const Route> task_routes();
std::span<const Route> log_routes();
std::span<const Route> event_routes();
std::span<const Route> network_routes();
std::span<const Route> file_routes();  // secrets and configs
std::span<const Route> volume_routes();
std::span<const Route> container_routes();
std::span<const Route> image_routes();
std::span<const Route> registry_routes();
std::span<const Route> loaded_image_routes();
std::span<const Route> edgeswarm_routes();
std::span<const Route> task_stream_routes();
std::span<const Route> backup_routes();
std::span<const Route> alert_routes();
std::span<const Route> site_routes();
std::span<const Route> backup_schedule_routes();
std::span<const Route> overview_routes();
std::span<const Route> upgrade_routes();
std::span<const Route> channel_routes();
std::span<const Route> reboot_routes();
std::span<const Route> unsupported_routes();

// Returns the error for a request without a route. kNotFound with Docker's message for an object of
// an unsupported kind: `docker inspect` then tries the next kind. kUnsupported for other requests
// of Docker's API, maybe with an alternative. kNotFound "page not found" for all others.
Error no_route_error(std::string_view method, std::string_view path);

}  // namespace es::daemon::api
