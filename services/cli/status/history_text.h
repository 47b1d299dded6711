#pragma once
// The output of `status --since`.

#include <string>
#include <vector>

#include "services/schema/alerts.h"

namespace es::cli {

// Returns a paragraph for each entry, with its time in UTC and its length.
std::string history_text(const std::vector<schema::HistoryEntry>& entries, size_t columns);

}  // namespace es::cli
