#pragma once
// Prng: xoshiro256** seeded by splitmix64 (Blackman & Vigna, 2018). It is the only source of
// randomness in core, and the caller provides the seed. Do not use it for keys, tokens or nonces:
// they come from the operating system.

#include <array>
#include <cstdint>

namespace es {

class Prng {
 public:
  explicit Prng(uint64_t seed);

  uint64_t next();

  // Uniform in [0, bound). Pre: bound > 0. Lemire's method without the last rejection: the bias is
  // below 2^-32 for the small bounds used here.
  uint64_t below(uint64_t bound);

  // Returns true with the probability numerator / denominator. Pre: denominator > 0.
  bool chance(uint64_t numerator, uint64_t denominator) { return below(denominator) < numerator; }

 private:
  std::array<uint64_t, 4> state_;
};

}  // namespace es
