#pragma once
// Checksum: XXH64 of a stream, with the seed 0. It finds what a disk has damaged, at the speed of the
// disk, and does not resist attacks.

#include <cstdint>
#include <memory>
#include <string_view>

struct XXH64_state_s;

namespace es::layers {

class Checksum {
 public:
  Checksum();

  void add(std::string_view bytes);
  // Returns the checksum of all bytes so far.
  uint64_t value() const;

 private:
  struct Free {
    void operator()(XXH64_state_s* state) const;
  };
  std::unique_ptr<XXH64_state_s, Free> state_;
};

}  // namespace es::layers
