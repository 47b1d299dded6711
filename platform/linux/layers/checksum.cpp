#include "platform/linux/layers/checksum.h"

#ifdef ES_SYSTEM_LIBRARIES
#include <xxhash.h>
#else
#include <common/xxhash.h>  // zstd's own copy
#endif

#include "core/base/assert.h"

namespace es::layers {

Checksum::Checksum() : state_(XXH64_createState()) {
  ES_ASSERT(state_ != nullptr);
  XXH64_reset(state_.get(), 0);
}

void Checksum::add(std::string_view bytes) {
  XXH64_update(state_.get(), bytes.data(), bytes.size());
}

uint64_t Checksum::value() const { return XXH64_digest(state_.get()); }

void Checksum::Free::operator()(XXH64_state_s* state) const { XXH64_freeState(state); }

}  // namespace es::layers
