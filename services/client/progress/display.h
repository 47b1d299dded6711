#pragma once
// ProgressDisplay: shows lines that change. On a terminal, it redraws them in place; otherwise, it
// prints only lines with new information.

#include <string>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/progress/task_progress.h"

namespace es::client {

class ProgressDisplay {
 public:
  explicit ProgressDisplay(const Console& console) : console_(console) {}

  void show(std::vector<ProgressLine> lines);

 private:
  void redraw(const std::vector<ProgressLine>& lines);
  void print_changes(const std::vector<ProgressLine>& lines);

  const Console& console_;
  std::vector<ProgressLine> shown_;
};

// Formats a line to at most `columns` characters: "2/5: running   [=====================>      ]".
std::string progress_text(const ProgressLine& line, size_t columns);

}  // namespace es::client
