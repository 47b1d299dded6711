#include "services/daemon/shim/options.h"

#include "services/daemon/shim/text.h"

namespace es::daemon::shim {

namespace {

constexpr size_t kMaxOffset = 1 << 30;  // in config.json; fits into 32 bits

bool parse_bounded(Bytes text, size_t min, size_t max, size_t& out) {
  const int64_t value = parse_number(text);
  if (value < static_cast<int64_t>(min) || value > static_cast<int64_t>(max)) return false;
  out = static_cast<size_t>(value);
  return true;
}

bool parse_option(Bytes text, Options& out) {
  if (const Bytes value = after_prefix(text, bytes_of("--probe-ms=")); value.data) {
    return parse_bounded(value, 1, kMaxProbeTimeoutMs, out.probe_timeout_ms);
  }
  if (const Bytes value = after_prefix(text, bytes_of("--freeze-ms=")); value.data) {
    return parse_bounded(value, 1, kMaxProbeTimeoutMs, out.freeze_timeout_ms);
  }
  if (const Bytes value = after_prefix(text, bytes_of("--probe-pid-file=")); value.data) {
    out.probe_pid_file = value.data;
    return true;
  }
  if (const Bytes value = after_prefix(text, bytes_of("--segment-bytes=")); value.data) {
    return parse_bounded(value, kMinSegmentBytes, kMaxSegmentBytes, out.segment_bytes);
  }
  if (const Bytes value = after_prefix(text, bytes_of("--segments=")); value.data) {
    return parse_bounded(value, 0, kMaxSegments, out.segments);
  }
  if (const Bytes value = after_prefix(text, bytes_of("--old-segment=")); value.data) {
    const int64_t start = parse_number(value);
    if (start < 0 || out.old_segment_count == kMaxSegments) return false;
    out.old_segments[out.old_segment_count++] = static_cast<uint64_t>(start);
    return true;
  }
  if (const Bytes value = after_prefix(text, bytes_of("--journal=")); value.data) {
    out.journal_fields = value.data;
    return true;
  }
  if (const Bytes value = after_prefix(text, bytes_of("--oom-events=")); value.data) {
    out.oom_events = value.data;
    return true;
  }
  if (const Bytes value = after_prefix(text, bytes_of("--hide-mount=")); value.data) {
    out.hidden_mount = value.data;
    return true;
  }
  if (const Bytes value = after_prefix(text, bytes_of("--oom-score-adj=")); value.data) {
    out.oom_score_adj = value.data;
    return true;
  }
  if (after_prefix(text, bytes_of("--exec")).data) {
    out.is_exec = true;
    return true;
  }
  if (after_prefix(text, bytes_of("--fence")).data) {
    out.is_fence = true;
    return true;
  }
  if (after_prefix(text, bytes_of("--guard")).data) {
    out.is_guard = true;
    return true;
  }
  if (after_prefix(text, bytes_of("--stdin")).data) {
    out.has_input = true;
    return true;
  }
  if (after_prefix(text, bytes_of("--terminal")).data) {
    out.has_terminal = true;
    return true;
  }
  BindSource source;
  return parse_source(text.data, source) ||
         after_prefix(text, bytes_of(kCreateSourceOption)).data ||
         after_prefix(text, bytes_of(kSharedSourceOption)).data ||
         after_prefix(text, bytes_of(kSlaveSourceOption)).data;
}

}  // namespace

bool parse_options(char** argv, Options& out) {
  out.words = argv + 1;
  for (char** at = argv + 1; *at != nullptr; ++at) {
    const Bytes text = bytes_of(*at);
    if (text.size == 2 && text.data[0] == '-' && text.data[1] == '-') {
      out.runtime = at + 1;
      return *out.runtime != nullptr;
    }
    if (!parse_option(text, out)) return false;
  }
  return false;
}

bool parse_source(const char* word, BindSource& out) {
  Bytes value = after_prefix(bytes_of(word), bytes_of("--data-source="));
  out.may_hold_state = value.data != nullptr;
  if (!out.may_hold_state) value = after_prefix(bytes_of(word), bytes_of("--source="));
  for (size_t i = 0; i < value.size; ++i) {
    if (value.data[i] != ':') continue;
    out.path = value.data + i + 1;
    return parse_bounded(value, 0, kMaxOffset, out.options_offset);
  }
  return false;
}

}  // namespace es::daemon::shim
