#include "core/model/label_registry.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/closest_match.h"
#include "core/base/fields.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/config_archive.h"
#include "core/model/container_name.h"
#include "core/model/dependency.h"
#include "core/model/feature_level.h"
#include "core/model/floating_address.h"
#include "core/model/host_path.h"
#include "core/model/job_schedule.h"
#include "core/model/manager_policy.h"
#include "core/model/reschedule_policy.h"
#include "core/model/stack.h"
#include "core/model/static_address.h"
#include "core/model/task.h"
#include "core/model/task_settings.h"
#include "core/model/volume.h"
#include "core/model/volume_mirror.h"

namespace es {
namespace {

constexpr std::string_view kLabelPrefix = "edgeswarm.";

Status check_depends_on(std::string_view, std::string_view value) {
  ES_CHECK(parse_dependencies(value));
  return {};
}

Status check_binds_label(std::string_view name, std::string_view value) {
  return value == "shared" ? Status() : invalid(std::string(name) + " can only be \"shared\"");
}

Status check_unhealthy_label(std::string_view, std::string_view value) {
  return value == "report" || value == "restart" ? Status() : invalid("use report or restart");
}

Status check_container_name(std::string_view, std::string_view value) {
  if (is_container_name_pattern(value)) return {};
  return invalid("use up to 255 letters, digits, '_', '.' and '-'; a final '#' is the slot");
}

Status check_true(std::string_view, std::string_view value) {
  return value == "true" ? Status() : invalid("use true, or remove the label");
}

Status check_address_list(std::string_view, std::string_view value) {
  ES_CHECK(parse_address_list(value));
  return {};
}

Status check_file_image(std::string_view, std::string_view value) {
  return parse_file_image(value) ? Status() : invalid("only `edgeswarm stack deploy` sets it");
}

Status check_true_or_false(std::string_view, std::string_view value) {
  return value == "true" || value == "false" ? Status() : invalid("use true or false");
}

Status check_backup_choices(std::string_view, std::string_view value) {
  for (const std::string_view one : split_nonempty(value, ',')) {
    if (!trimmed(one).ends_with("=true") && !trimmed(one).ends_with("=false"))
      return invalid(
          "use PATH=false or VOLUME=false, or the same with true; separate them by commas");
  }
  return {};
}

constexpr KnownLabel kKnownLabels[] = {
    {kFileImageLabelPrefix, LabelPlace::kContainer, check_file_image},
    {kUnhealthyLabel, LabelPlace::kContainer, check_unhealthy_label},
    {kRestartInterruptedLabel, LabelPlace::kContainer, check_true},
    {kAffinityLabel, LabelPlace::kContainer},
    {kContainerNameLabel, LabelPlace::kContainer, check_container_name},
    {kBindsLabel, LabelPlace::kContainer, check_binds_label},
    {kDependsOnLabel, LabelPlace::kContainer, check_depends_on},
    {kOneOffLabel, LabelPlace::kContainer},
    {kDevicesLabel, LabelPlace::kContainer, check_task_setting},
    {kSharedDevicesLabel, LabelPlace::kContainer, check_task_setting},
    {kDeviceRulesLabel, LabelPlace::kContainer, check_task_setting},
    {kGroupAddLabel, LabelPlace::kContainer, check_task_setting},
    {kPrivilegedLabel, LabelPlace::kContainer, check_task_setting},
    {kPidLabel, LabelPlace::kContainer, check_task_setting},
    {kIpcLabel, LabelPlace::kContainer, check_task_setting},
    {kShmSizeLabel, LabelPlace::kContainer, check_task_setting},
    {kMemorySwapLabel, LabelPlace::kContainer, check_task_setting, since(14)},
    {kSecurityOptLabel, LabelPlace::kContainer, check_task_setting},
    {kNetworkModeLabel, LabelPlace::kContainer, check_task_setting},
    {kCreateHostPathsLabel, LabelPlace::kContainer, check_task_setting},

    // Of services
    {kScheduleLabel, LabelPlace::kService, check_schedule_label},
    {kScheduleTimeZoneLabel, LabelPlace::kService, check_schedule_label},
    {kScheduleConcurrencyLabel, LabelPlace::kService, check_schedule_label},
    {kScheduleMissedLabel, LabelPlace::kService, check_schedule_label},

    {kInPlaceLabel, LabelPlace::kService},
    {kUnpackedLabel, LabelPlace::kService, check_true, since(13)},
    {kAddressesLabel, LabelPlace::kService, check_address_list},
    {kFollowLabel, LabelPlace::kService, check_true, since(12)},

    {kMirrorLabel, LabelPlace::kService, check_mirror_label},
    {kFailoverLabel, LabelPlace::kService, check_mirror_label},
    {kBackupLabel, LabelPlace::kService, check_backup_choices, since(13)},
    // Of networks
    {kReservedAddressesLabel, LabelPlace::kNetwork, check_address_list},

    // Of the cluster
    {kRescheduleSettings[0].label, LabelPlace::kCluster, check_reschedule_label},
    {kRescheduleSettings[1].label, LabelPlace::kCluster, check_reschedule_label},
    {kRescheduleSettings[2].label, LabelPlace::kCluster, check_reschedule_label},
    {kRescheduleSettings[3].label, LabelPlace::kCluster, check_reschedule_label},
    {kFloatingAddressLabel, LabelPlace::kCluster},
    {kManagersLabel, LabelPlace::kCluster, check_manager_label},
    {kManagerReplaceDelayLabel, LabelPlace::kCluster, check_manager_label},

    // Of nodes
    {kManagerCandidateLabel, LabelPlace::kNode, check_manager_label},

    // Of secrets, configs and volumes
    {kFormerNameLabel, LabelPlace::kFile},
    {kDisposableLabel, LabelPlace::kVolume},
    {kSingleFileLabel, LabelPlace::kVolume},
    {kProjectFilesLabel, LabelPlace::kVolume},
    {kTargetLabel, LabelPlace::kVolume, nullptr, since(13)},
    {kBackupLabel, LabelPlace::kVolume, check_true_or_false, since(13)},
    {kMirrorLabel, LabelPlace::kVolume, check_mirror_label},
    {kFailoverLabel, LabelPlace::kVolume, check_mirror_label},
    {kFreezeTimeoutLabel, LabelPlace::kVolume, check_mirror_label},

#ifdef ES_SAMPLE_OBJECTS  // see core/state/sample.h
    {"edgeswarm.sample.", LabelPlace::kContainer, nullptr, since(kFeatureLevel + 1)},
#endif
};

// Prefers the row for `place`. Null: the label is unknown.
const KnownLabel* find_known_label(LabelPlace place, std::string_view name) {
  const KnownLabel* found = nullptr;
  for (const KnownLabel& known : known_labels()) {
    if (known.name.ends_with('.') ? !name.starts_with(known.name) : name != known.name) continue;
    if (known.place == place) return &known;
    found = &known;
  }
  return found;
}

const char* how_to_set_label(LabelPlace place) {
  switch (place) {
    case LabelPlace::kContainer:
      return "a service's containers: set it with --container-label, or in a Compose file under "
             "the service's `labels`, not `deploy.labels`";
    case LabelPlace::kService:
      return "a service: set it with --label, or in a Compose file under `deploy.labels`";
    case LabelPlace::kCluster:
      return "the cluster: set it with `edgeswarm swarm update`";
    case LabelPlace::kNode:
      return "a node: set it with `node update --label-add`";
    case LabelPlace::kNetwork:
      return "a network: set it with `network create --label`";
    case LabelPlace::kFile:
      return "a secret or config: remove it here";
    case LabelPlace::kVolume:
      return "a volume: set it with `volume create --label`";
  }
  return "";
}

Error unknown_label(LabelPlace place, std::string_view name) {
  // The common prefix would make any two names look alike.
  std::vector<std::string> all;
  std::vector<std::string> here;
  for (const KnownLabel& known : known_labels()) {
    if (known.name.ends_with('.')) continue;
    all.emplace_back(known.name.substr(kLabelPrefix.size()));
    if (known.place == place) here.push_back(all.back());
  }
  const std::string fault = "unknown label " + shortened(name);
  if (const auto match = closest_match(name.substr(kLabelPrefix.size()), all))
    return invalid(fault + "; did you mean edgeswarm." + *match + "?");
  return invalid(fault + ": the prefix \"edgeswarm.\" is reserved; use another one" +
                 (here.empty() ? "" : ", or after it one of " + joined_with(here, ", ")));
}

}  // namespace

std::span<const KnownLabel> known_labels() { return kKnownLabels; }

Status check_labels(LabelPlace place, const Labels& labels, const Labels& stored) {
  for (const auto& [name, value] : labels) {
    if (!name.starts_with(kLabelPrefix)) continue;
    const KnownLabel* known = find_known_label(place, name);
    const bool is_setting =
        known != nullptr && (known->place == place || known->name.ends_with('.'));
    const auto before = stored.find(name);
    if (before != stored.end() && (!is_setting || before->second == value)) continue;
    if (known == nullptr) return unknown_label(place, name);
    if (!is_setting)
      return invalid(shortened(name) + " is a label of " + how_to_set_label(known->place));
    if (known->check == nullptr) continue;
    if (const Status checked = known->check(name, value); !checked.ok())
      return invalid("invalid value \"" + shortened(value) + "\" of " + shortened(name) + ": " +
                     checked.error().message);
  }
  return {};
}

uint32_t feature_level_of(LabelPlace place, const Labels& labels) {
  uint32_t level = 0;
  for (auto label = labels.lower_bound(std::string(kLabelPrefix));
       label != labels.end() && label->first.starts_with(kLabelPrefix); ++label) {
    const KnownLabel* known = find_known_label(place, label->first);
    if (known != nullptr && known->place == place) level = std::max(level, known->since.level);
  }
  return level;
}

}  // namespace es
