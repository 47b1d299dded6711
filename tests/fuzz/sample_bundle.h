#pragma once
// SampleBundle: a signed bundle with a stack and a program, as bytes and as a file.

#include <string>

#include "platform/linux/os/file.h"
#include "services/shared/bundle/bundle_file.h"
#include "tests/fuzz/scratch_directory.h"

namespace es::fuzz {

struct SampleBundle {
  SampleBundle() {
    using enum bundle::PartKind;
    bundle::Manifest manifest{"field", 7, {}};
    for (const auto& [kind, content] : {std::pair(kStack, stack), {kProgram, program}})
      manifest.parts.push_back({kind, "part", content.size(), layers::digest_of(content), {}, {}});
    bytes = bundle::serialize_header(manifest, key) + stack + program;
    ES_ASSERT(os::create_file(path, bytes, 0600).ok());
  }

  const ScratchDirectory directory;
  const std::string path = directory.path() + "/sample.bundle";
  const crypto::PrivateKey key = crypto::PrivateKey::generate();
  const std::string stack = "[]";
  const std::string program = "a small program";
  std::string bytes;
};

}  // namespace es::fuzz
