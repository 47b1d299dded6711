#include "services/shared/status/volume_problems.h"

#include "core/base/text.h"
#include "core/model/abandon_advice.h"
#include "core/model/volume_mirror.h"
#include "services/shared/status/findings.h"

namespace es::status {

namespace {

using namespace schema;

// The advice for an old copy covers its whole group, because a database needs all its volumes from one
// instant. All copies of the group get the same text, so `status` shows it once.
struct OldCopyAdvice {
  std::string volumes;  // "volume db", or "volumes db, wal"
  std::string restore = "edgeswarm volume restore --from-volume";
  std::string remove = "edgeswarm volume rm";

  explicit OldCopyAdvice(const VolumeOverview& old)
      : OldCopyAdvice(!old.group_copies.empty()
                          ? old.group_copies
                          : Labels{{old.original_name.value_or(""), old.name}}) {}
  explicit OldCopyAdvice(const Labels& copies) {
    std::vector<std::string> names;
    for (const auto& [volume, copy] : copies) {
      names.push_back(volume);
      restore.append(" ").append(copy).append(" ").append(volume);
      remove.append(" ").append(copy);
    }
    volumes = (names.size() == 1 ? "volume " : "volumes ") + joined_with(names, ", ");
  }
};

void check_failover(const VolumeOverview& volume, const Findings& found) {
  if (volume.is_failover_armed == false)
    found.warn("failover-not-armed",
               "its failover is not armed" + with_colon(volume.failover_obstacle.value_or("")),
               "edgeswarm volume inspect {}");
  for (const schema::MirrorOverview& mirror : volume.mirrors) {
    if (mirror.difference && mirror.is_of_owner)
      found.error("volume-damaged",
                  "the disk of " + volume.node + " " + *mirror.difference + "; the mirror on " +
                      mirror.node + " has it",
                  "edgeswarm volume move {} " + mirror.node);
    else if (mirror.difference)
      found.warn("mirror-differed",
                 "its mirror on " + mirror.node + " was repaired: " + *mirror.difference +
                     "; a card may be failing",
                 "edgeswarm volume verify {}");
  }
  if (!volume.failed_over_from) return;
  const std::string writes =
      "the writes of up to " + age_text(seconds(volume.lost_span_s.value_or(0))) + " before " +
      *volume.failed_over_from + " was lost" +
      (volume.fault ? std::string("; its disk ") + disk_fault_text(*volume.fault) : "");
  const std::string remove = "save what you need; then: " + OldCopyAdvice(volume).remove;
  if (volume.damage)
    found.warn("failed-over",
               *volume.damage + ", so the mirror has taken over; this copy may have later writes",
               remove);
  else if (volume.set_aside)
    found.warn("failed-over",
               "it is the copy from before a failover, and only it may have " + writes, remove);
  else
    found.warn("failed-over", "it has failed over to " + volume.node + ", and may lack " + writes,
               "when " + *volume.failed_over_from +
                   " returns, it sets its copy aside if that has other writes");
}

// All copies of the group get the same text, so `status` shows it once.
void report_damaged_group(const VolumeOverview& kept, const Findings& found) {
  std::string restore = "edgeswarm volume restore --from-volume";
  std::string remove = "edgeswarm volume rm";
  if (kept.damaged_node) restore += " --node " + *kept.damaged_node;
  for (const auto& [volume, copy] : kept.sound_copies) {
    restore += " " + copy + " " + volume;
    remove += " " + copy;
  }
  found.error("volume-damaged",
              kept.damage.value_or("") + ", so " + kept.node +
                  " has kept the mirror. To go on with the damaged data, run `" + remove +
                  "`. Otherwise, go back to the mirror, which lacks all later writes",
              restore);
}

// The advised command never gives up the data that is in use, unless that is a stranger to the copy.
void report_superseded_copy(const VolumeOverview& copy, const Findings& found) {
  if (copy.name.starts_with('/'))
    return found.warn("copy-set-aside",
                      "since the restore, its tasks use the directory on another board, but " +
                          copy.node + " has one with other data; save what you need of it",
                      "edgeswarm volume abandon {} --node " + copy.node);
  const OldCopyAdvice advice(copy);
  if (copy.kinship == Kinship::kUnrelated)
    return found.error("copy-set-aside",
                       "it has other data than " + advice.volumes +
                           ", which has taken its place since the restore. To keep the present "
                           "data, run `" +
                           advice.remove + "`. Otherwise, bring this data back",
                       advice.restore);
  found.warn("copy-set-aside",
             "it is the copy of " + advice.volumes + " that " + copy.node +
                 " had, and may have writes that the one in use lacks; to use it instead, run `" +
                 advice.restore + "`",
             "save what you need; then: " + advice.remove);
}

void check_mirror(const VolumeOverview& volume, const Findings& found) {
  for (const MirrorOverview& mirror : volume.mirrors) {
    if (!mirror.is_held || !mirror.is_complete) continue;
    return found.error("volume-damaged",
                       "its tasks have failed since " + volume.node +
                           " lost its power, which may have torn its files; the mirror on " +
                           mirror.node +
                           " is kept as it was before, for 15 minutes, and can take over",
                       "edgeswarm volume promote {} --from " + volume.node);
  }
  std::string cause = with_colon(volume.mirror_error.value_or(""));
  std::string command = "on " + volume.node + ": journalctl -u edgeswarm";
  for (const MirrorOverview& mirror : volume.mirrors) {
    if (mirror.copies_in_the_way.empty()) continue;
    cause = ": " + mirror.node + " has no room; to free some, save what you need of " +
            joined_with(mirror.copies_in_the_way, ", ") + ", and remove that";
    command = "edgeswarm volume rm " + joined_with(mirror.copies_in_the_way, " ");
  }
  if (volume.mirrors.empty()) {
    found.warn("mirror-missing",
               "it has no mirror, because no other node that suits its services can keep one",
               "edgeswarm node ls");
  } else if (volume.is_mirror_complete != true) {
    found.warn("mirror-missing", "its first mirror is not complete yet" + cause,
               cause.empty() ? "edgeswarm volume ls" : command);
  } else if (!volume.mirror_age_s || *volume.mirror_age_s > *volume.max_age_s) {
    found.error("mirror-stale",
                "its mirror (" + volume.mirror.value_or("") + ") should be at most " +
                    age_text(seconds(*volume.max_age_s)) + " old" + cause,
                command);
  }
}

}  // namespace

void report_conflict(const VolumeOverview& volume, const Findings& found) {
  found.error("file-conflict",
              "a container on " + volume.node + " has changed " +
                  (*volume.conflict == "/bound-file" ? "its file" : *volume.conflict) +
                  ", so the project's version has not arrived; to keep the container's, use "
                  "`--on-conflict board`; `bundle create` has the same option",
              "edgeswarm stack deploy --on-conflict project");
}

void check_volume(const VolumeOverview& volume, std::vector<Problem>& all) {
  const Findings found(all, "volume", volume.name);
  found.warn("move-failed", volume.move_error.value_or(""),
             "edgeswarm volume move {} NODE; to leave it there, name " + volume.node);
  if (volume.conflict) report_conflict(volume, found);
  const bool is_former_mirror = volume.set_aside == SetAsideReason::kFormerMirror;
  if (!volume.sound_copies.empty()) return report_damaged_group(volume, found);
  // A mirror that was made since has the damage, too, so it must not be promoted.
  if (volume.is_absent && volume.fault && volume.present_damage)
    return found.error(
        "volume-damaged",
        "the disk of " + volume.node + " " + disk_fault_text(*volume.fault) +
            "; stop its services, give up the damaged data with `edgeswarm volume abandon " +
            volume.name +
            "`, and use `edgeswarm volume restore --from-volume` with the mirror that was kept",
        "edgeswarm volume ls");
  if (volume.is_absent && volume.fault)
    return found.error("volume-damaged",
                       "the disk of " + volume.node + " " + disk_fault_text(*volume.fault) +
                           ", so its tasks wait " +
                           (volume.fault == DiskFault::kDamaged ? "for the failover"
                                                                : "until you promote its mirror") +
                           (volume.fault == DiskFault::kLostWrites
                                ? "; to go on with the older data there, run `edgeswarm volume "
                                  "update --accept-data-loss " +
                                      volume.name + "`"
                                : ""),
                       "edgeswarm volume promote {}");
  if (volume.is_absent) {
    const std::string cause =
        "it is missing on " + volume.node + ", so its tasks wait; connect its disk";
    if (volume.is_mirror_complete == true)
      return found.error("volume-missing", cause, "if it is lost: edgeswarm volume promote {}");
    return found.error("volume-missing", cause + "; " + abandon_advice(volume.name),
                       "on " + volume.node + ": lsblk");
  }
  check_failover(volume, found);
  const std::string original = volume.original_name.value_or("");
  const OldCopyAdvice advice(volume);
  if (volume.kinship)
    report_superseded_copy(volume, found);
  else if (volume.set_aside == SetAsideReason::kRestored && original.starts_with('/'))
    found.warn("copy-set-aside",
               "it has a backup's data of " + original +
                   ", which the services do not use; `edgeswarm volume export` gets its files; "
                   "then remove it",
               "edgeswarm volume rm {}");
  else if (volume.set_aside == SetAsideReason::kRestored)
    found.warn("copy-set-aside",
               "it has a backup's data of " + advice.volumes +
                   ", which the services do not use; to give it to them, run `" + advice.restore +
                   "`, or else remove it",
               advice.remove);
  else if (volume.set_aside && !is_former_mirror && !volume.failed_over_from)
    found.warn("copy-set-aside",
               "it is another copy of " + advice.volumes +
                   ", and may have data that this lacks; mount it, or remove it",
               advice.remove);
  if (is_former_mirror) {
    found.warn(
        "mirror-set-aside",
        "it was a mirror, and may have data that its volume has lost; mount it, or remove it",
        advice.remove);
  }
  if (volume.max_age_s) check_mirror(volume, found);
}

}  // namespace es::status
