#include "platform/linux/runtime/seccomp_cache.h"

#include "core/base/base64.h"
#include "platform/linux/os/file.h"

namespace es::runtime {

std::string SeccompCache::find(const std::vector<std::string>& capabilities) const {
  const auto found = programs_.find(capabilities);
  return found == programs_.end() ? "" : found->second;
}

void SeccompCache::insert(const std::vector<std::string>& capabilities,
                          const std::string& container_state_directory) {
  if (programs_.contains(capabilities) || programs_.size() == kMaxPrograms) return;
  constexpr size_t kInstructionBytes = 8;
  const auto program = os::read_file(container_state_directory + "/seccomp.bpf", kMaxProgramBytes);
  if (!program.ok() || program->empty() || program->size() % kInstructionBytes != 0) return;
  programs_[capabilities] = base64(*program);
}

}  // namespace es::runtime
