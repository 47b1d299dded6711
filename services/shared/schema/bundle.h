#pragma once
// What managers record about a series of bundles in the cluster's labels (docs/formats/bundle.md).

#include <string>

#include "core/model/stack.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

enum class BundleFault : uint8_t { kFailed, kRefused, kUnreachable, kPending };
constexpr auto enum_names(BundleFault) {
  using enum BundleFault;
  return std::array{EnumName{kFailed, "failed"}, EnumName{kRefused, "refused"},
                    EnumName{kUnreachable, "unreachable"}, EnumName{kPending, "pending"}};
}

// Why the cluster does not run the bundle of a channel.
struct BundleReport {
  std::string name;  // of the series
  // `failed`: the cluster has tried the bundle. `refused`: a manager does not accept the file.
  // `unreachable`: many attempts in a row have not come to an end. `pending`: the first board of a
  // site has not applied its bundle yet.
  BundleFault fault = BundleFault::kFailed;
  std::string cause;
  std::string node;  // the host name of the manager that reports it

  static constexpr auto kFields =
      field_list(field(1, "Name", &BundleReport::name), field(2, "Fault", &BundleReport::fault),
                 field(3, "Cause", &BundleReport::cause), field(4, "Node", &BundleReport::node));
};

}  // namespace es::schema
