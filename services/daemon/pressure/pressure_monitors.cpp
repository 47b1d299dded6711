#include "services/daemon/pressure/pressure_monitors.h"

namespace es::daemon {

PressureMonitors::PressureMonitors(const LocalWork::Ports& ports, const loop::Post& post,
                                   runtime::ContainerRuntime& runtime, const std::string& data_dir)
    : cgroups_(runtime.cgroups()),
      work_(ports),
      memory_(ports.loop, post, runtime, work_),
      peaks_(ports.loop, runtime, memory_, work_),
      wear_(ports.loop, cgroups_, work_),
      mounts_(
          ports.loop, post, data_dir,
          [&runtime](TaskId task) { return runtime.bundle_directory(task); }, work_),
      nfs_(post, runtime.resolver(), work_),
      data_{{ports.loop, post, data_dir, data_dir, work_}, {ports.loop, data_dir, cgroups_, work_}},
      volumes_{{ports.loop, post, data_dir + "/volumes", data_dir, work_},
               {ports.loop, data_dir + "/volumes", cgroups_, work_}},
      volumes_dir_(data_dir + "/volumes/"),
      probe_(post),
      start_timer_(ports.loop, [this] { data_.space.poll(); }),
      weight_timer_(ports.loop, [this] { share_cpu(); }) {
  weight_timer_.after({});  // for the adopted containers
}

void PressureMonitors::share_cpu() {
  std::map<std::string, int64_t> reserved_nano;
  for (const agent::LocalTask* local : work_.running())
    reserved_nano[local->task.id.to_string()] = local->task.spec->resources.reservations.cpu_nano;
  cgroups_.share_cpu(reserved_nano);
}

void PressureMonitors::Disk::poll() {
  space.poll();
  saturation.poll(space.device());
}

std::optional<wire::DiskReadings> PressureMonitors::Disk::readings() const {
  std::optional<wire::DiskReadings> disk = space.readings();
  if (disk) saturation.add_readings(*disk);
  return disk;
}

bool PressureMonitors::has_volumes_disk() const {
  return volumes_.space.device() != data_.space.device();
}

void PressureMonitors::poll() {
  memory_.poll();
  peaks_.poll();
  data_.poll();
  if (has_volumes_disk()) volumes_.poll();
  mounts_.poll();
  nfs_.poll();
  wear_.poll();
}

BoardDescription PressureMonitors::with_disk_state(BoardDescription board,
                                                   const agent::NodeVolumes& volumes) {
  const wire::VolumeInventory listed = volumes.listed().value_or(wire::VolumeInventory());
  std::string path;
  if (volumes.assignments() && !volumes.assignments()->outgoing.empty())
    path = volumes_dir_ + volumes.assignments()->outgoing.front().name + "/stamp";
  else if (!listed.mirrors.empty())
    path = volumes_dir_ + ".mirrors/" + listed.mirrors.front().id.to_string() + "/mirror";
  board.disk_fault = probe_.poll(path);
  const auto is_old = [](const VolumeSummary& one) { return one.set_aside.has_value(); };
  if (std::ranges::any_of(listed.volumes, is_old)) board.lacks_room = is_volumes_disk_low();
  return board;
}

bool PressureMonitors::is_volumes_disk_low() const {
  const auto disk = (has_volumes_disk() ? volumes_ : data_).readings();
  return disk && disk->space().room() != Room::kEnough;
}

void PressureMonitors::container_changed(TaskId task, const ports::ContainerEvent& event) {
  cgroups_.forget_cpu_weight(task.to_string());
  weight_timer_.after({});
  peaks_.container_changed(task, event);
  memory_.container_changed(task, event);
  mounts_.container_changed(task);
  wear_.container_changed(task);
  if (std::holds_alternative<ports::ContainerStarted>(event)) start_timer_.after({});
}

void PressureMonitors::add_readings(wire::NodeReadings& readings) {
  memory_.add_readings(readings);
  readings.data_disk = data_.readings();
  if (has_volumes_disk()) readings.volumes_disk = volumes_.readings();
  readings.incidents = work_.incidents();
  mounts_.add_readings(readings);
  nfs_.add_readings(readings);
  wear_.add_readings(readings);
}

}  // namespace es::daemon
