#include "services/shared/specs/shapes.h"

#include <cmath>
#include <utility>

namespace es::json {

namespace {
constexpr double kMillion = 1e6;
}  // namespace

specs::MountForm Shape<Mount>::to_form(const Mount& mount) {
  specs::MountForm form;
  form.type = to_string(mount.type);
  form.source = mount.source;
  form.target = mount.target;
  form.read_only = mount.read_only;
  form.volume = mount.volume;
  if (mount.propagation) form.bind = specs::BindOptionsForm{mount.propagation};
  if (mount.tmpfs_size_bytes != 0 || mount.tmpfs_mode) {
    form.tmpfs = specs::TmpfsOptionsForm{mount.tmpfs_size_bytes, mount.tmpfs_mode.value_or(0)};
  }
  return form;
}

Result<Mount> Shape<Mount>::from_form(specs::MountForm form) {
  Mount mount;
  if (form.type == "npipe" || form.type == "cluster" || form.type == "image")
    return unsupported("mounts of type " + form.type +
                       " are not supported yet; use bind, volume or tmpfs");
  if (form.type.empty() || !from_string(form.type, mount.type))
    return invalid("the mount type must be bind, volume or tmpfs");
  if (form.bind && mount.type != MountType::kBind)
    return invalid("BindOptions require a mount of type bind");
  if (form.tmpfs && mount.type != MountType::kTmpfs)
    return invalid("TmpfsOptions require a mount of type tmpfs");
  if (form.volume != VolumeOptions{} && !mount.is_volume())
    return invalid("VolumeOptions require a mount of type volume");
  mount.volume = std::move(form.volume);
  mount.source = std::move(form.source);
  mount.target = std::move(form.target);
  mount.read_only = form.read_only;
  if (form.bind) mount.propagation = form.bind->propagation;
  if (form.tmpfs) {
    mount.tmpfs_size_bytes = form.tmpfs->size_bytes;
    if (form.tmpfs->mode != 0) mount.tmpfs_mode = form.tmpfs->mode;
  }
  return mount;
}

specs::ResourcesForm Shape<Resources>::to_form(const Resources& resources) {
  specs::ResourcesForm form{resources.cpu_nano, resources.memory_bytes, resources.pids, {}};
  for (const auto& [kind, value] : resources.generic) {
    form.generic.push_back({specs::DiscreteResourceForm{kind, value}});
  }
  return form;
}

Result<Resources> Shape<Resources>::from_form(const specs::ResourcesForm& form) {
  Resources resources{form.cpu_nano, form.memory_bytes, form.pids, {}};
  for (const specs::GenericResourceForm& one : form.generic) {
    if (!one.discrete || one.discrete->kind.empty())
      return invalid("a generic resource must have a kind and a value");
    if (!resources.generic.emplace(one.discrete->kind, one.discrete->value).second)
      return invalid("generic resource " + one.discrete->kind + " is listed twice");
  }
  return resources;
}

specs::ResourceRequirementsForm Shape<ResourceRequirements>::to_form(
    const ResourceRequirements& resources) {
  specs::ResourceRequirementsForm form;
  if (resources.has_empty_limits || !(resources.limits == Resources{}))
    form.limits = resources.limits;
  if (resources.has_empty_reservations || !(resources.reservations == Resources{}))
    form.reservations = resources.reservations;
  return form;
}

Result<ResourceRequirements> Shape<ResourceRequirements>::from_form(
    specs::ResourceRequirementsForm form) {
  const bool has_empty_limits = form.limits == Resources{};
  const bool has_empty_reservations = form.reservations == Resources{};
  return ResourceRequirements{std::move(form.limits).value_or(Resources{}),
                              std::move(form.reservations).value_or(Resources{}), has_empty_limits,
                              has_empty_reservations};
}

specs::UpdateConfigForm Shape<UpdateConfig>::to_form(const UpdateConfig& config) {
  return {config.parallelism,
          config.delay,
          config.failure_action,
          config.monitor.value_or(Duration{}),
          static_cast<double>(config.max_failure_ratio_millionths) / kMillion,
          config.order};
}

Result<UpdateConfig> Shape<UpdateConfig>::from_form(specs::UpdateConfigForm form) {
  if (!(form.max_failure_ratio >= 0 && form.max_failure_ratio <= 1))
    return invalid("MaxFailureRatio must be between 0 and 1");
  UpdateConfig config;
  config.parallelism = form.parallelism;
  config.delay = form.delay;
  config.failure_action = form.failure_action;
  if (form.monitor != Duration{}) config.monitor = form.monitor;
  config.max_failure_ratio_millionths =
      static_cast<uint64_t>(std::llround(form.max_failure_ratio * kMillion));
  config.order = form.order;
  return config;
}

}  // namespace es::json
