#pragma once
// Measures the cost of an operation: allocations and bytes (counted by this program's operator new)
// and processor time. It uses no wall clock, because the machine may be busy.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace es::growth {

struct Cost {
  uint64_t allocations = 0;
  uint64_t bytes = 0;  // the sum of all allocations
  uint64_t peak_bytes = 0;
  double cpu_seconds = 0;
};

Cost cost_of(const std::function<void()>& work);

// prepare(size) makes an input with `size` elements (members, lines and so on) and returns the
// operation. The cost of making the input does not count.
using Prepare = std::function<std::function<void()>(size_t size)>;

// Doubles the size `doublings` times. Allocations, bytes and peak may grow by a factor of 2.5 in
// each doubling, and processor time by as much on average. Quadratic work grows by a factor of four
// for each, so it fails.
void check_growth(const std::string& name, size_t size, int doublings, const Prepare& prepare);

// Doubles the size `doublings` times for an operation whose cost must not depend on the size.
// Allocations may exceed those of the first run by a fifth, and processor time may double.
void check_constant(const std::string& name, size_t size, int doublings, const Prepare& prepare);

}  // namespace es::growth
