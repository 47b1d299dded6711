#pragma once
// Sample: a kind of object that exists only in builds for tests, at a feature level that no
// release has reached. Tests use it to let an older and a newer version meet in one cluster
// (tests/unit/node/leader/versions_test.cpp).

#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/feature_level.h"
#include "core/model/meta.h"

namespace es {

constexpr uint32_t kSampleLevel = kFeatureLevel + 1;

struct Sample {
  static constexpr uint32_t kSince = kSampleLevel;

  Id<struct SampleTag> id;
  Meta meta;
  std::string text;

  static constexpr auto kFields =
      field_list(field(1, "ID", &Sample::id), field(2, "Meta", &Sample::meta),
                 field(3, "Text", &Sample::text));
  bool operator==(const Sample&) const = default;
};

// The command that creates a Sample.
struct CreateSample {
  static constexpr uint32_t kSince = kSampleLevel;

  std::string text;

  static constexpr auto kFields = field_list(field(1, "Text", &CreateSample::text));
  bool operator==(const CreateSample&) const = default;
};

}  // namespace es
