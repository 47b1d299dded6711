#include "core/dispatcher/session.h"

#include <utility>

#include "core/base/planted_bug.h"
#include "core/wire/codec.h"

namespace es::dispatcher {

namespace {

// Size of a task's id in a message.
constexpr size_t kRemovalBytes = 20;
// What a fact needs in a message in addition to itself.
constexpr size_t kFactBytes = 8;

}  // namespace

void Session::acknowledge(Instant now, uint64_t up_to) {
  if (up_to <= acknowledged || up_to > sequence) return;
  for (; acknowledged < up_to; ++acknowledged) {
    bytes_under_way -= under_way.front();
    under_way.pop_front();
  }
  moved_at = now;
  if (under_way.empty()) has_hole = false;
}

bool Session::is_overdue(Instant now) const {
  if (under_way.empty()) return false;
  const auto bytes = static_cast<int64_t>(bytes_under_way);
  return now - moved_at >
         kAckPatience + seconds(1) * bytes / static_cast<int64_t>(kSlowestBytesPerSecond);
}

bool SessionFlush::remove(TaskId task) {
  if (!make_room(kRemovalBytes)) return false;
  session_.sent.erase(task);
  if (!ES_PLANTED(removal_not_assigned)) next_.removed.push_back(task);
  bytes_ += kRemovalBytes;
  return true;
}

bool SessionFlush::put(Task task) {
  const size_t bytes = wire::encoded_size(task);
  if (!make_room(bytes)) return false;
  session_.sent[task.id] = task.desired_state;
  next_.put.push_back(std::move(task));
  bytes_ += bytes;
  return true;
}

bool SessionFlush::remove(wire::FactId fact) {
  if (!make_room(kRemovalBytes)) return false;
  session_.known_facts.erase(fact);
  next_.removed_facts.push_back(fact);
  bytes_ += kRemovalBytes;
  return true;
}

bool SessionFlush::put(wire::NetworkFact fact) {
  const size_t bytes =
      kFactBytes + std::visit([](const auto& one) { return wire::encoded_size(one); }, fact);
  if (!make_room(bytes)) return false;
  session_.known_facts.insert(wire::id_of(fact));
  next_.facts.push_back(std::move(fact));
  bytes_ += bytes;
  return true;
}

bool SessionFlush::remove(FileId file) {
  if (!make_room(kRemovalBytes)) return false;
  session_.known_files.erase(file);
  next_.removed_files.push_back(file);
  bytes_ += kRemovalBytes;
  return true;
}

bool SessionFlush::put(const StoredFile& file) {
  const FileSpec& spec = file.spec;
  const size_t bytes = kRemovalBytes + spec.name.size() + spec.data.size();
  if (!make_room(bytes)) return false;
  session_.known_files.insert(file.id);
  next_.files.push_back({file.id, {}, {spec.kind, spec.name, {}, spec.data, spec.is_template}});
  bytes_ += bytes;
  return true;
}

void SessionFlush::finish() {
  if (!session_.is_complete || bytes_ > 0) send(true);
}

bool SessionFlush::make_room(size_t bytes) {
  const bool is_empty = bytes_ == 0;
  if (!is_empty &&
      (bytes_ + bytes > kMaxBytesPerMessage || next_.put.size() == kMaxTasksPerMessage)) {
    send(false);
    return make_room(bytes);
  }
  // A large message must not wait for a late acknowledgement. Our count of its bytes is a little
  // higher.
  const bool is_idle = session_.bytes_under_way <= 2 * wire::kLateAckBytes;
  if ((is_empty && is_idle) || session_.bytes_under_way + bytes_ + bytes <= kWindowBytes)
    return true;
  if (!is_empty) send(false);
  session_.is_waiting = true;
  return false;
}

void SessionFlush::send(bool is_last) {
  next_.session = session_.number;
  next_.sequence = ++session_.sequence;
  next_.complete = !session_.is_complete;
  next_.more = next_.complete && !is_last;
  session_.is_complete = session_.is_complete || is_last;
  if (session_.under_way.empty()) session_.moved_at = now_;
  session_.under_way.push_back(bytes_);
  session_.bytes_under_way += std::exchange(bytes_, 0);
  out_.push_back({node_, std::exchange(next_, {})});
}

}  // namespace es::dispatcher
