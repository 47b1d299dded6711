#pragma once
// SeccompCache: keeps compiled system call filters. crun spends several milliseconds of each start
// on compiling the same list. It stores the result in its state directory, and an annotation tells
// it to use the stored filter (crun(1), run.oci.seccomp_bpf_data). runc supports neither and
// compiles the list each time.

#include <map>
#include <string>
#include <vector>

namespace es::runtime {

class SeccompCache {
 public:
  static constexpr size_t kMaxPrograms = 8;  // services rarely differ in their capabilities
  static constexpr size_t kMaxProgramBytes = 64 << 10;  // the kernel accepts at most 32 KiB

  // The filter for containers with these capabilities, in base64; empty until one of them has
  // started.
  std::string find(const std::vector<std::string>& capabilities) const;

  // Stores the filter that crun compiled for a container that has started.
  void insert(const std::vector<std::string>& capabilities,
              const std::string& container_state_directory);

 private:
  std::map<std::vector<std::string>, std::string> programs_;
};

}  // namespace es::runtime
