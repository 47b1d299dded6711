#include "services/cli/status/history_text.h"

#include <algorithm>
#include <utility>

#include "core/base/printable.h"
#include "core/model/volume_mirror.h"
#include "services/cli/format/human.h"

namespace es::cli {

std::string history_text(const std::vector<schema::HistoryEntry>& entries, size_t columns) {
  constexpr size_t kLengthColumn = 17, kSeverityColumn = 26, kTextColumn = 35;
  if (entries.empty()) return "No problems and no events in this time.\n";
  std::string out = "BEGAN (UTC)      LASTED   TYPE     WHAT\n";
  for (const schema::HistoryEntry& entry : entries) {
    std::string left = json::rfc3339(entry.began_at).substr(5, 14);
    left[5] = ' ';
    left.resize(kLengthColumn, ' ');
    left += entry.severity == wire::RecordLevel::kEvent ? "-"
            : entry.ended_at ? age_text(std::max(*entry.ended_at - entry.began_at, Duration{}))
                             : "goes on";
    left.resize(kSeverityColumn, ' ');
    left += to_string(entry.severity);
    for (const std::string& line :
         wrap(one_line(entry.text()), std::max<size_t>(columns, 60) - kTextColumn)) {
      left.resize(kTextColumn, ' ');
      out += std::exchange(left, {}) + line + "\n";
    }
  }
  return out;
}

}  // namespace es::cli
