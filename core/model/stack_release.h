#pragma once
// StackRelease: the services of a stack as one deploy has asked for them. `stack rollback` returns
// to one (docs/decisions/0063).

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/meta.h"
#include "core/model/service.h"

namespace es {

constexpr size_t kMaxReleasesPerStack = 5;

// Whether a specification, or all those of a release, has shown that it works.
enum class DeployOutcome : uint8_t { kIncomplete = 0, kSucceeded = 1, kFailed = 2 };
constexpr auto enum_names(DeployOutcome) {
  using enum DeployOutcome;
  return std::array{EnumName{kIncomplete, "incomplete"}, EnumName{kSucceeded, "succeeded"},
                    EnumName{kFailed, "failed"}};
}

struct StackRelease {
  static constexpr uint32_t kSince = 10;

  Id<struct StackReleaseTag> id;
  Meta meta;
  std::string stack;
  uint64_t number = 0;                // from 1 in each stack
  std::vector<ServiceSpec> services;  // in start order, without registry logins
  // The newest release of a stack stays incomplete here until a service changes again, so that no
  // write follows a deploy. Use orchestrator::outcome_of().
  DeployOutcome outcome = DeployOutcome::kIncomplete;
  std::vector<std::string> loaded_images;  // the references that no registry can supply
  uint64_t restored_number = 0;            // of the release that a rollback has returned to

  static constexpr auto fields() {
    using R = StackRelease;
    return field_list(field(1, "ID", &R::id), field(2, "Meta", &R::meta),
                      field(3, "Stack", &R::stack), field(4, "Number", &R::number),
                      field(5, "Services", &R::services), field(6, "Outcome", &R::outcome),
                      field(7, "LoadedImages", &R::loaded_images),
                      field(8, "RestoredNumber", &R::restored_number));
  }
  bool operator==(const StackRelease&) const = default;
};

}  // namespace es
