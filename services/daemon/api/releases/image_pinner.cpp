#include "services/daemon/api/releases/image_pinner.h"

#include <algorithm>

#include "services/daemon/api/views.h"

namespace es::daemon::api {

ImagePinner::ImagePinner(const Backends& backends, Logger log)
    : backends_(backends),
      log_(std::move(log)),
      subscription_(backends.cluster.watch(
          [this](const Notification& notification) { on_notification(notification); })) {}

bool ImagePinner::has_work() const {
  const state::Tables* const tables = backends_.cluster.tables();
  if (tables == nullptr || std::ranges::none_of(tables->rows<Service>(), [](const auto& row) {
        return awaits_pin(*row.second);
      }))
    return false;
  const LocalStatus status = backends_.membership.status();
  return status.leader == status.node;
}

void ImagePinner::on_notification(const Notification& notification) {
  bool is_news = std::holds_alternative<NodeStatusChanged>(notification);
  if (const auto* event = std::get_if<state::Event>(&notification)) {
    if (const auto* service = std::get_if<state::Altered<Service>>(event))
      is_news = service->after && awaits_pin(*service->after);
    if (const auto* task = std::get_if<state::Altered<Task>>(event))
      is_news = task->after && container_runs(task->after->status) &&
                task->after->spec->container.image.find('@') == std::string::npos;
  }
  if (!is_news || !has_work()) return;
  backoff_.reset();
  schedule();
}

void ImagePinner::schedule() {
  timer_ = backends_.system.after(backoff_.next(), [this] {
    if (!has_work()) return;
    collect_all_readings(backends_, [this, alive = std::weak_ptr(alive_)](const auto& readings) {
      if (!alive.expired() && has_work()) pin_services(readings);
    });
  });
}

void ImagePinner::pin_services(const wire::ReadingsByNode& readings) {
  std::vector<std::pair<orchestrator::RunningBuild, RegistryLogin>> builds;
  const state::Draft draft(*backends_.cluster.tables());
  for (const state::Ref<Service>& service : draft.services()) {
    if (auto build = orchestrator::choose_pin(draft, *service, readings))
      builds.emplace_back(std::move(*build), service->spec.task->container.login);
  }
  ports::ImageDistribution* const registries = backends_.storage.image_distribution();
  for (const auto& [build, login] : builds) {
    if (!build.is_from_worker) {
      submit(build.pin);
    } else if (registries != nullptr) {
      registries->resolve(
          {build.pin.image + "@" + build.pin.digest, login, backends_.host.board().platform},
          [this, alive = std::weak_ptr(alive_), pin = build.pin](const auto& entry) {
            if (!alive.expired() && entry.ok()) submit(pin);
          });
    }
  }
  // Each request may count against a registry's limit.
  while (!builds.empty() && backoff_.peek() < seconds(8)) backoff_.next();
  schedule();
}

void ImagePinner::submit(const orchestrator::PinImage& pin) {
  backends_.cluster.submit(pin, [log = log_, pin](const auto& result) {
    if (result.ok())
      log.info("pinned a service to the build that it runs",
               {{"image", pin.image}, {"digest", pin.digest}});
  });
}

}  // namespace es::daemon::api
