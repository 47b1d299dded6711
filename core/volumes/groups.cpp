#include "core/volumes/groups.h"

#include "core/model/host_path.h"
#include "core/model/task_volumes.h"
#include "core/state/releases.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"

namespace es::volumes {

namespace {

constexpr std::array kMirrorTimes{std::pair(kMirrorLabel, &MirrorSettings::max_age),
                                  std::pair(kFailoverLabel, &MirrorSettings::failover_delay)};

// Returns the shortest times that a service asks for, with a negative one for "off"; nothing if the
// volumes have no service now.
std::optional<MirrorSettings> settings_of_services(const state::Draft& draft,
                                                   const VolumeCopies& group) {
  std::optional<MirrorSettings> wanted;
  for (const VolumeClaim& claim : live_claims(draft, group)) {
    const Labels& labels = draft.service_by_name(claim.service)->spec.labels;
    const MirrorSettings own = mirror_settings_of(labels).value_or(MirrorSettings());
    if (!wanted) wanted.emplace();
    for (const auto& [label, time] : kMirrorTimes) {
      Duration& shortest = *wanted.*time;
      if (labels.contains(label) && shortest.ns <= 0) shortest = Duration{-1};
      if ((own.*time).ns > 0 && (shortest.ns <= 0 || own.*time < shortest)) shortest = own.*time;
    }
  }
  return wanted;
}

// An absent label deletes no copy of the data, and neither does an `off` that a rollback brings back.
bool is_turned_off(const state::Draft& draft, const VolumeCopies& group, const char* label) {
  for (const VolumeClaim& claim : live_claims(draft, group)) {
    const state::Ref<Service> service = draft.service_by_name(claim.service);
    if (label_value(service->spec.labels, label) == "off" &&
        !has_spec_from_rollback(draft, *service))
      return true;
  }
  return false;
}

// Returns the labels with which the service asks for a mirror of the copy: its own, and its mounts'.
std::vector<const Labels*> labels_for(const ServiceSpec& spec, const VolumeCopy& copy) {
  std::vector<const Labels*> found;
  if (std::ranges::contains(copy.claims, spec.name, &VolumeClaim::service))
    found.push_back(&spec.labels);
  for (const Mount& mount : spec.task->container.mounts) {
    if (mount.is_volume() && mount.source == copy.name) found.push_back(&mount.volume.labels);
  }
  return found;
}

// Returns the shortest time that the labels ask for; 0 if none does, or if one says "off".
Duration wanted_time(const std::vector<const Labels*>& all, const char* label,
                     Duration MirrorSettings::* time) {
  Duration shortest;
  for (const Labels* labels : all) {
    if (label_value(*labels, label) == "off") return {};
    const Duration own = mirror_settings_of(*labels).value_or(MirrorSettings()).*time;
    if (own.ns > 0 && (shortest.ns == 0 || own < shortest)) shortest = own;
  }
  return shortest;
}

}  // namespace

void turn_on_wanted_mirrors(state::Draft& draft, const std::vector<ServiceSpec>& specs) {
  for (const state::Ref<VolumeCopy>& known : draft.all<VolumeCopy>()) {
    if (known->state != CopyState::kBound || known->has_options || !known->mirror) continue;
    std::vector<const Labels*> all;
    bool has_service = false;
    for (const ServiceSpec& spec : specs) {
      const std::vector<const Labels*> own = labels_for(spec, *known);
      has_service = has_service || (!own.empty() && draft.service_by_name(spec.name));
      all.insert(all.end(), own.begin(), own.end());
    }
    VolumeCopy copy = *known;
    for (const auto& [label, time] : kMirrorTimes) {
      const Duration wanted = wanted_time(all, label, time);
      if (wanted.ns > 0 && (!has_service || (*copy.mirror.*time).ns == 0))
        *copy.mirror.*time = wanted;
    }
    const bool names_age =
        std::ranges::any_of(all, [](const Labels* one) { return one->contains(kMirrorLabel); });
    if (!copy.is_mirrored() && !names_age &&
        wanted_time(all, kFailoverLabel, &MirrorSettings::failover_delay).ns > 0)
      copy.mirror->max_age = kDefaultMirrorAge;
    if (copy != *known) draft.put(std::move(copy));
  }
}

void clear_way_for_mirror(state::Draft& draft, const VolumeCopy& copy) {
  for (const state::Ref<VolumeCopy>& known : draft.copies_named(copy.name)) {
    if (known->state != CopyState::kExempt || known->has_options) continue;
    VolumeCopy unused = *known;
    const bool is_in_the_way = copy.is_mirrored() && state::tasks_using(draft, unused).empty();
    unused.discard_reason = is_in_the_way ? DiscardReason::kUnwrittenFiles : DiscardReason::kNone;
    if (unused != *known) draft.put(std::move(unused));
  }
}

void reconcile_group(state::Draft& draft, const VolumeCopies& group) {
  const std::optional<MirrorSettings> wanted = settings_of_services(draft, group);
  std::vector<VolumeCopy> members;
  std::set<std::string> mirrored;
  for (const state::Ref<VolumeCopy>& known : group) {
    if (known->has_options) continue;
    VolumeCopy& one = members.emplace_back(*known);
    const MirrorSettings before = one.service_mirror.value_or(MirrorSettings());
    if (wanted && *wanted != before) {
      MirrorSettings& settings = one.mirror ? *one.mirror : one.mirror.emplace();
      for (const auto& [label, time] : kMirrorTimes) {
        if (*wanted.*time == before.*time) continue;
        if ((*wanted.*time).ns > 0)
          settings.*time = *wanted.*time;
        else if (is_turned_off(draft, group, label))
          settings.*time = {};
      }
      if (wanted->failover_delay.ns > 0 && wanted->max_age.ns == 0 && !one.is_mirrored())
        settings.max_age = kDefaultMirrorAge;
      one.service_mirror = wanted;
    }
    if (one.is_mirrored()) mirrored.insert(one.name);
  }
  const bool is_group = mirrored.size() > 1 && fits_one_pass(group);
  for (VolumeCopy& one : members) {
    one.group = is_group && one.is_mirrored() ? *mirrored.begin() : "";
    if (one != *draft.find<VolumeCopy>(one.id)) draft.put(std::move(one));
  }
}

std::vector<std::string> mirror_warnings(const ServiceSpec& spec) {
  if (mirror_settings_of(spec.labels).value_or(MirrorSettings()) == MirrorSettings()) return {};
  if (!spec.mode.replicated)
    return {
        "`mirror` and `failover`, in x-edgeswarm or as labels, count only for a replicated "
        "service; "
        "set them on the volume, or use `edgeswarm volume update`"};
  std::vector<std::string> warnings;
  const bool keeps_anonymous = has_compose_defaults(*spec.task) && slot_count_of(spec.mode) <= 1;
  for (const Mount& mount : spec.task->container.mounts) {
    if (mount.read_only || mount.source.ends_with(".sock")) continue;
    if (mount.type == MountType::kBind && !has_shared_binds(*spec.task))
      warnings.push_back("host directory " + mount.source +
                         " is not mirrored, and prevents a failover; use a named volume");
    else if (mount.is_volume() && mount.source.empty() && !keeps_anonymous)
      warnings.push_back("the anonymous volume at " + mount.target +
                         " is not mirrored; give it a name");
  }
  if (warnings.empty() && !keeps_anonymous && !mounts_named_volume(*spec.task))
    warnings.emplace_back("it has no named volume, so nothing is mirrored");
  return warnings;
}

}  // namespace es::volumes
