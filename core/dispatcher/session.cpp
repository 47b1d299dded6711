#include "core/dispatcher/session.h"

#include <utility>

#include "core/wire/codec.h"

namespace es::dispatcher {

namespace {

// Encoded size of an ID in a list of removals.
constexpr size_t kRemovalBytes = 20;
// Encoding overhead of one item of network state.
constexpr size_t kItemOverheadBytes = 8;

}  // namespace

void Session::acknowledge(Instant now, uint64_t up_to) {
  if (up_to <= acknowledged || up_to > sequence) return;
  for (; acknowledged < up_to; ++acknowledged) {
    bytes_in_flight -= in_flight.front();
    in_flight.pop_front();
  }
  last_progress_at = now;
  if (in_flight.empty()) has_gap = false;
}

bool Session::is_overdue(Instant now) const {
  if (in_flight.empty()) return false;
  const auto bytes = static_cast<int64_t>(bytes_in_flight);
  return now - last_progress_at >
         kAckTimeout + seconds(1) * bytes / static_cast<int64_t>(kMinLinkBytesPerSecond);
}

bool SessionFlush::remove(TaskId task) {
  if (!reserve(kRemovalBytes)) return false;
  session_.sent.erase(task);
  next_.removed.push_back(task);
  return true;
}

bool SessionFlush::put(Task task) {
  const size_t bytes = wire::encoded_size(task);
  if (!reserve(bytes)) return false;
  session_.sent[task.id] = task.desired_state;
  next_.put.push_back(std::move(task));
  return true;
}

bool SessionFlush::remove(wire::NetworkStateId id) {
  if (!reserve(kRemovalBytes)) return false;
  session_.known_network_state.erase(id);
  next_.removed_network_state.push_back(id);
  return true;
}

bool SessionFlush::put(wire::NetworkState item) {
  const size_t bytes = kItemOverheadBytes +
                       std::visit([](const auto& one) { return wire::encoded_size(one); }, item);
  if (!reserve(bytes)) return false;
  session_.known_network_state.insert(wire::id_of(item));
  next_.network_state.push_back(std::move(item));
  return true;
}

bool SessionFlush::remove(FileId file) {
  if (!reserve(kRemovalBytes)) return false;
  session_.known_files.erase(file);
  next_.removed_files.push_back(file);
  return true;
}

bool SessionFlush::put(const StoredFile& file) {
  const FileSpec& spec = file.spec;
  const size_t bytes = kRemovalBytes + spec.name.size() + spec.data.size();
  if (!reserve(bytes)) return false;
  session_.known_files.insert(file.id);
  next_.files.push_back({file.id, {}, {spec.kind, spec.name, {}, spec.data, spec.is_template}});
  return true;
}

bool SessionFlush::put(const wire::VolumeAssignments& volumes) {
  const size_t bytes = wire::encoded_size(volumes);
  if (!reserve(bytes)) return false;
  session_.volumes = next_.volumes = volumes;
  return true;
}

bool SessionFlush::put(const ImageRetention& images) {
  const size_t bytes = kItemOverheadBytes + wire::encoded_size(images);
  if (!reserve(bytes)) return false;
  session_.images = next_.images = images;
  return true;
}

bool SessionFlush::put(const wire::DeviceNames& devices) {
  const size_t bytes = kItemOverheadBytes + wire::encoded_size(devices);
  if (!reserve(bytes)) return false;
  session_.devices = next_.devices = devices;
  return true;
}

void SessionFlush::finish() {
  if (!session_.is_complete || bytes_ > 0 || next_.volumes) send(true);
}

bool SessionFlush::reserve(size_t bytes) {
  const bool is_empty = bytes_ == 0;
  if (!is_empty &&
      (bytes_ + bytes > kMaxBytesPerMessage || next_.put.size() == kMaxTasksPerMessage)) {
    send(false);
    return reserve(bytes);
  }
  // A large message must not wait for a delayed acknowledgement. Our count of its bytes is a little
  // higher.
  const bool is_idle = session_.bytes_in_flight <= 2 * wire::kMaxDelayedAckBytes;
  if ((is_empty && is_idle) || session_.bytes_in_flight + bytes_ + bytes <= kWindowBytes) {
    bytes_ += bytes;
    return true;
  }
  if (!is_empty || next_.volumes) send(false);
  session_.is_blocked = true;
  return false;
}

void SessionFlush::send(bool is_last) {
  next_.session = session_.number;
  next_.sequence = ++session_.sequence;
  next_.complete = !session_.is_complete;
  next_.more = next_.complete && !is_last;
  session_.is_complete = session_.is_complete || is_last;
  if (session_.in_flight.empty()) session_.last_progress_at = now_;
  session_.in_flight.push_back(bytes_);
  session_.bytes_in_flight += std::exchange(bytes_, 0);
  out_.push_back({node_, std::exchange(next_, {})});
}

}  // namespace es::dispatcher
