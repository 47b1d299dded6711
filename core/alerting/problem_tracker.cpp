#include "core/alerting/problem_tracker.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/alerting/task_failures.h"
#include "core/base/hash.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "core/model/problem_kinds.h"

namespace es::alerting {

namespace {

using wire::Delivery;
using wire::DeliveryState;
using wire::ProblemRecord;

// A leader observes more often than this.
constexpr Duration kMaxObservationGap = minutes(2);
// Warnings leave half of the history to errors.
constexpr size_t kMaxOpenWarnings = wire::kMaxProblemRecords / 2;
// Beyond this number, the failures of tasks displace only each other from a full history.
constexpr ptrdiff_t kReservedFailures = wire::kMaxProblemRecords / 4;

// The failure of the next bundle is another problem, although no time lies between them.
std::string key_of(const ProblemRecord& record) {
  const problems::Source source = problems::source_of(record.kind);
  const bool is_stage = source == problems::kLiveness || source == problems::kTasks;
  return record.object + "/" + (record.node ? record.node->to_string() : record.name) + "/" +
         (is_stage                         ? ""
          : record.kind == "bundle-failed" ? record.cause
                                           : record.kind);
}

void copy_texts(const ProblemRecord& from, ProblemRecord& to) {
  to.kind = from.kind;
  to.object = from.object;
  to.name = from.name;
  to.cause = from.cause;
  to.command = from.command;
  to.caused_by = from.caused_by;
}

// Workers and tasks supply parts of the texts.
ProblemRecord cleaned(ProblemRecord record) {
  record.name = one_line(shortened(record.name, wire::kMaxProblemTextBytes / 2));
  record.caused_by = one_line(shortened(record.caused_by, wire::kMaxProblemTextBytes / 2));
  record.cause = one_line(shortened(record.cause, wire::kMaxProblemTextBytes));
  record.command = one_line(shortened(record.command, wire::kMaxProblemTextBytes / 2));
  return record;
}

// Returns the element of this receiver, which is added if it is missing.
template <class T>
T& entry_of(std::vector<T>& list, uint64_t receiver) {
  auto found = std::ranges::lower_bound(list, receiver, {}, &T::receiver);
  if (found == list.end() || found->receiver != receiver) {
    found = list.emplace(found);
    found->receiver = receiver;
  }
  return *found;
}

template <class T>
void keep_newest_receivers(std::vector<T>& list) {
  while (list.size() > wire::kMaxDeliveries) list.erase(list.begin());
}

void raise_delivery(ProblemRecord& record, const Delivery& delivery) {
  DeliveryState& state = entry_of(record.deliveries, delivery.receiver).state;
  state = std::max(state, delivery.state);
  keep_newest_receivers(record.deliveries);
}

const Delivery* delivery_of(const ProblemRecord& record, uint64_t receiver) {
  const auto found = std::ranges::find(record.deliveries, receiver, &Delivery::receiver);
  return found == record.deliveries.end() ? nullptr : &*found;
}

// An alert about a receiver would reach that receiver only when it is no longer true.
bool is_about(const ProblemRecord& record, const AlertReceiver& receiver) {
  return record.object == "alert" && record.name == receiver.name;
}

// The record with the lowest rank leaves a full history.
int rank_of(const ProblemRecord& record) {
  if (record.kind == wire::kCommandKind) return -1;
  if (!record.ended_at) return 2;
  return std::ranges::any_of(
      record.deliveries, [](const Delivery& one) { return one.state != DeliveryState::kFinished; });
}

}  // namespace

void ProblemTracker::observe(const Observation& observation, const AlertSettings& settings) {
  if (!observation.has_quorum)
    quorum_since_.reset();
  else if (!quorum_since_ || observation.now - observed_at_ > kMaxObservationGap)
    quorum_since_ = observation.wall;
  observed_at_ = observation.now;
  for (auto& [id, sighting] : sightings_) sighting.is_present = false;
  std::map<std::string, Sighting> candidates;
  for (const ProblemRecord& problem : observation.problems)
    see(cleaned(problem), observation, candidates);
  candidates_ = std::move(candidates);
  end_absent(observation);
  normalize();
  const bool is_silenced = settings.silence_left(observation.wall) > Duration{};
  for (const AlertReceiver& receiver : settings.receivers) {
    if (receiver.is_heartbeat() || !is_silenced) mark_due(receiver, observation.now);
  }
}

// A warning that was posted and becomes an error gets a second record, so that it is posted again.
void ProblemTracker::see(const ProblemRecord& problem, const Observation& observation,
                         std::map<std::string, Sighting>& candidates) {
  const std::string key = key_of(problem);
  bool is_recorded = false;
  for (ProblemRecord& record : history_.records) {
    if (record.ended_at || record.node != problem.node || key_of(record) != key) continue;
    Sighting& sighting = sightings_.at(record.id);
    const bool is_first = !std::exchange(sighting.is_present, true);
    sighting.absent_since = kNever;
    if (is_first) sighting.level = problem.level;
    if (record.level < problem.level && !record.deliveries.empty()) continue;
    is_recorded = true;
    // The first texts of a fault say little, and the last ones describe the recovery.
    const bool is_young = observation.now - sighting.first_at <= kDefaultAlertDelay + kHoldDownTime;
    // A node that returns is alive before it is connected, which is not why it was down.
    // What a lost node has caused belongs to that outage until it ends.
    const bool outlasts_cause = !record.caused_by.empty() && problem.caused_by.empty();
    if (!problem.caused_by.empty()) sighting.caused_at = observation.now;
    const bool is_refined = is_young && record.kind != "node-down" && !outlasts_cause;
    if (is_first && record.deliveries.empty() && (is_refined || record.level < problem.level))
      copy_texts(problem, record);
    record.level = std::max(record.level, problem.level);
  }
  const size_t limit =
      problem.level == wire::RecordLevel::kError ? wire::kMaxProblemRecords : kMaxOpenWarnings;
  if (is_recorded || sightings_.size() + candidates.size() >= limit) return;
  const auto candidate = candidates_.find(key);
  if (candidate == candidates_.end()) {
    candidates.emplace(key, Sighting{observation.now, observation.wall, true});
    return;
  }
  ProblemRecord& record = history_.records.emplace_back(problem);
  record.id = prng_.next();
  record.began_at = candidate->second.first_wall;
  Sighting& sighting = sightings_[record.id] = candidate->second;
  if (!problem.caused_by.empty()) sighting.caused_at = observation.now;
}

// Each deploy lets tasks go missing for a moment, and a person is behind each failed release.
ProblemTracker::Recurrence ProblemTracker::recurrence_of(const ProblemRecord& record) const {
  if (record.kind == "tasks-missing" || record.object == "stack") return {};
  Recurrence found;
  size_t count = 0;
  WallTime next = record.began_at;
  for (auto one = history_.records.rbegin(); one != history_.records.rend() && count < 2; ++one) {
    if (one->name != record.name || one->ended_at <= one->began_at || *one->ended_at > next ||
        one->kind == "tasks-missing" || record.began_at - *one->ended_at >= kRecurrenceWindow ||
        key_of(*one) != key_of(record))
      continue;
    found = {record.began_at - one->began_at, std::max(found.longest_pause, next - *one->ended_at)};
    next = one->began_at;
    ++count;
  }
  return count < 2 ? Recurrence() : found;
}

ProblemRecord ProblemTracker::as_posted(ProblemRecord record) const {
  if (recurrence_of(record).age.ns > 0) record.cause = "this keeps returning: " + record.cause;
  return record;
}

Duration ProblemTracker::hold_down_of(const ProblemRecord& record) const {
  constexpr Duration kMaxHoldDownTime = kHoldDownTime * 256;
  Duration time = kHoldDownTime;
  const Duration pause = recurrence_of(record).longest_pause;
  if (record.deliveries.empty()) return std::max(time, pause * 2);
  for (const ProblemRecord& other : history_.records) {
    // One that was refuted has no length.
    if (other.ended_at > other.began_at && !other.deliveries.empty() &&
        key_of(other) == key_of(record) && *other.ended_at <= record.began_at &&
        record.began_at - *other.ended_at < kFlapWindow)
      time = std::min(time * 4, kMaxHoldDownTime);
  }
  return std::max(time, pause * 2);
}

// When one problem ends, so do those that are about to, and they share a message.
void ProblemTracker::end_absent(const Observation& observation) {
  std::vector<ProblemRecord*> ending;
  bool is_due = false;
  for (ProblemRecord& record : history_.records) {
    if (record.ended_at) continue;
    Sighting& sighting = sightings_.at(record.id);
    if (sighting.is_present) continue;
    if (!observation.has_quorum || (observation.is_hidden && observation.is_hidden(record))) {
      sighting.absent_since = kNever;
      continue;
    }
    if (sighting.absent_since == kNever) {
      sighting.absent_since = observation.now;
      sighting.absent_wall = observation.wall;
    }
    const Instant end = sighting.absent_since + hold_down_of(record);
    is_due |= end <= observation.now;
    if (end < observation.now + kHoldDownTime) ending.push_back(&record);
  }
  if (!is_due) return;
  for (ProblemRecord* record : ending) record->ended_at = sightings_.at(record->id).absent_wall;
}

const ProblemTracker::Sighting* ProblemTracker::sighting_for(const AlertReceiver& receiver,
                                                             const ProblemRecord& record) const {
  if (record.ended_at || is_about(record, receiver)) return nullptr;
  const Sighting& sighting = sightings_.at(record.id);
  return sighting.is_present ? &sighting : nullptr;
}

void ProblemTracker::mark_due(const AlertReceiver& receiver, Instant now) {
  const auto first_at = [&](const ProblemRecord& record) {
    const Sighting* const sighting = sighting_for(receiver, record);
    return sighting == nullptr || delivery_of(record, receiver.id)
               ? kNever
               : sighting->first_at - recurrence_of(record).age;
  };
  Instant oldest = kNever;
  for (const ProblemRecord& record : history_.records) oldest = earlier(oldest, first_at(record));
  if (oldest > now - receiver.delay) return;
  // A heartbeat repeats all that lasts, so it is owed nothing. Its mark outlasts this manager.
  const DeliveryState state =
      receiver.is_heartbeat() ? DeliveryState::kFinished : DeliveryState::kDue;
  for (ProblemRecord& record : history_.records) {
    if (first_at(record) <= std::max(oldest + kGroupWindow, now - receiver.delay))
      raise_delivery(record, {receiver.id, state});
  }
}

void ProblemTracker::add_event(ProblemRecord event, const AlertSettings& settings, WallTime wall) {
  ProblemRecord& record = history_.records.emplace_back(cleaned(std::move(event)));
  record.id = prng_.next();
  record.ended_at = record.began_at = wall;
  for (const AlertReceiver& receiver : settings.receivers) {
    if (!receiver.is_heartbeat() && settings.silence_left(wall) == Duration{})
      raise_delivery(record, {receiver.id, DeliveryState::kDue});
  }
  normalize();
}

void ProblemTracker::add_failure(ProblemRecord failure) {
  failure.id = prng_.next();
  count_failure(history_.records, cleaned(std::move(failure)));
  normalize();
}

bool ProblemTracker::is_changing() const {
  return !candidates_.empty() || std::ranges::any_of(sightings_, [this](const auto& one) {
    const auto is_recent = [this](Instant at) {
      return at != kNever && observed_at_ - at < kMaxObservationGap;
    };
    const Sighting& sighting = one.second;
    return is_recent(sighting.absent_since) ||
           (sighting.caused_at < observed_at_ && is_recent(sighting.caused_at));
  });
}

Instant ProblemTracker::next_deadline(const AlertSettings& settings, Instant now) const {
  Instant next = kNever;
  for (const AlertReceiver& receiver : settings.receivers) {
    for (const auto& [id, sighting] : sightings_) {
      if (const Instant due = sighting.first_at + receiver.delay; due > now)
        next = earlier(next, due);
    }
  }
  return next;
}

std::vector<ProblemRecord> ProblemTracker::pending(const AlertReceiver& receiver) const {
  std::vector<ProblemRecord> records;
  for (const ProblemRecord& record : history_.records) {
    const Delivery* const delivery = delivery_of(record, receiver.id);
    if (delivery == nullptr || delivery->state == DeliveryState::kFinished) continue;
    // One that is about to end is not announced as new.
    if (record.ended_at ||
        (delivery->state == DeliveryState::kDue && sightings_.at(record.id).absent_since == kNever))
      records.push_back(as_posted(record));
  }
  return records;
}

void ProblemTracker::confirm(uint64_t receiver, const std::vector<ProblemRecord>& told) {
  for (const ProblemRecord& one : told) {
    const auto record = std::ranges::find(history_.records, one.id, &ProblemRecord::id);
    if (record == history_.records.end()) continue;
    raise_delivery(*record,
                   {receiver, one.ended_at ? DeliveryState::kFinished : DeliveryState::kPosted});
  }
}

void ProblemTracker::set_error(uint64_t receiver, const std::string& error) {
  wire::ReceiverStatus& status = entry_of(history_.receivers, receiver);
  const std::string text = shortened(error, wire::kMaxProblemTextBytes);
  if (std::exchange(status.error, text) != text) ++status.version;
  keep_newest_receivers(history_.receivers);
}

std::vector<ProblemRecord> ProblemTracker::lasting(const AlertReceiver& receiver) const {
  std::vector<ProblemRecord> records;
  for (const ProblemRecord& record : history_.records) {
    if (record.ended_at || delivery_of(record, receiver.id) == nullptr) continue;
    // A warning that has become an error has two records.
    std::erase_if(records, [&](const ProblemRecord& one) { return key_of(one) == key_of(record); });
    records.push_back(as_posted(record));
    records.back().level = std::min(record.level, sightings_.at(record.id).level);
  }
  return records;
}

// A manager that is cut off takes the others for down, and the quorum for lost. The leader knows
// better if it has had the quorum all the time, and has not seen that problem.
bool ProblemTracker::is_refuted(const ProblemRecord& unknown, Instant now) const {
  return unknown.level != wire::RecordLevel::kEvent && quorum_since_ &&
         now - observed_at_ <= kMaxObservationGap &&
         unknown.began_at + kHoldDownTime >= *quorum_since_ &&
         std::ranges::none_of(history_.records, [&](const ProblemRecord& own) {
           return !own.ended_at && key_of(own) == key_of(unknown);
         });
}

void ProblemTracker::merge(const wire::ProblemHistory& other, Instant now, bool is_leader) {
  for (const ProblemRecord& theirs : other.records) {
    auto own = std::ranges::find(history_.records, theirs.id, &ProblemRecord::id);
    if (own == history_.records.end()) {
      const bool is_false = is_leader && is_refuted(theirs, now);
      ProblemRecord& added = history_.records.emplace_back(theirs);
      sightings_[theirs.id] = {now};
      if (!is_false) continue;
      // Only a receiver that has heard of it is told of its end.
      added.ended_at = added.began_at;
      for (Delivery& delivery : added.deliveries) {
        if (delivery.state == DeliveryState::kDue) delivery.state = DeliveryState::kFinished;
      }
      continue;
    }
    if (theirs.repeats < own->repeats) continue;
    if (theirs.repeats > own->repeats && theirs.ended_at) *own = theirs;
    if (!is_leader) copy_texts(theirs, *own);
    own->level = std::max(own->level, theirs.level);
    if (!own->ended_at) own->ended_at = theirs.ended_at;
    for (const Delivery& delivery : theirs.deliveries) raise_delivery(*own, delivery);
  }
  for (const wire::ReceiverStatus& theirs : other.receivers) {
    wire::ReceiverStatus& own = entry_of(history_.receivers, theirs.receiver);
    if (std::tie(theirs.version, theirs.error) > std::tie(own.version, own.error)) own = theirs;
  }
  keep_newest_receivers(history_.receivers);
  normalize();
}

// Two managers that could not reach each other may each have recorded the same problem.
void ProblemTracker::normalize() {
  std::map<std::pair<WallTime, uint64_t>, ProblemRecord> sorted;
  for (ProblemRecord& record : history_.records)
    sorted.emplace(std::pair(record.began_at, record.id), std::move(record));
  std::vector<ProblemRecord>& records = history_.records;
  records.clear();
  std::map<std::string, size_t> open;  // the index of the first record, by key and level
  for (auto& [order, record] : sorted) {
    if (record.ended_at) {
      sightings_.erase(record.id);
    } else if (const auto [first, is_new] = open.emplace(
                   key_of(record) + std::string(to_string(record.level)), records.size());
               !is_new) {
      ProblemRecord& kept = records[first->second];
      for (const Delivery& delivery : record.deliveries) raise_delivery(kept, delivery);
      sightings_.erase(record.id);
      continue;
    }
    records.push_back(std::move(record));
  }
  while (records.size() > wire::kMaxProblemRecords) {
    const auto is_failure = [](const ProblemRecord& one) { return one.kind == kTaskFailureKind; };
    auto lowest = std::ranges::min_element(records, {}, rank_of);
    if (lowest->kind != wire::kCommandKind &&
        std::ranges::count_if(records, is_failure) > kReservedFailures)
      lowest = std::ranges::find_if(records, is_failure);
    sightings_.erase(lowest->id);
    records.erase(lowest);
  }
}

uint64_t ProblemTracker::hash(bool only_alerts) const {
  Hash64 sum;
  for (const ProblemRecord& record : history_.records) {
    if (only_alerts && record.deliveries.empty()) continue;
    sum.add(record.id + record.repeats);
    sum.add(2 * static_cast<uint64_t>(record.level) + record.ended_at.has_value());
    for (const Delivery& one : record.deliveries)
      sum.add(4 * one.receiver + static_cast<uint64_t>(one.state));
  }
  for (const wire::ReceiverStatus& status : history_.receivers) {
    if (only_alerts || status.version == 0) continue;
    sum.add(status.receiver);
    sum.add(status.version);
    sum.add(status.error);
  }
  return sum.value();
}

}  // namespace es::alerting
