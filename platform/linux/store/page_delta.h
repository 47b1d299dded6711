#pragma once
// Page deltas: the difference between two versions of a page, as a list of runs. A run is the
// number of bytes to skip, and the length-delimited bytes that follow them. The delta from a page
// of zeros is the page's image.

#include <cstddef>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/wire/bytes.h"

namespace es::store {

// A delta is at most this much longer than its page: each further run skips more than it costs.
constexpr size_t kDeltaOverhead = 3;

// Appends the delta from `before` to `after` to `out`. Pre: both have the same size, which is a
// multiple of 8 and less than 16 KiB.
void write_delta(std::string_view before, std::string_view after, wire::Writer& out);

// Errors: kCorrupt if the delta is malformed or does not fit into the page.
Status apply_delta(wire::Reader delta, std::string& page);

}  // namespace es::store
