#pragma once
// The key `x-edgeswarm`, which has the settings that the Compose specification lacks. Docker Compose
// ignores it, so the same file works there.

#include <string_view>

#include "core/model/meta.h"
#include "services/client/compose/yaml.h"

namespace es::client::compose {

constexpr const char* kExtensionKey = "x-edgeswarm";
// In a service, `x-edgeswarm: {floating-addr: follow}` stands for kFollowLabel.
constexpr const char* kFloatingAddressKey = "floating-addr";

// Returns true for a key that begins with "x-" and belongs to the user or to another program.
bool is_foreign_extension(std::string_view key);

// Checks each `x-edgeswarm` in the document of one file: its place, its keys and their values.
// Errors: kInvalid.
Status check_extensions(const Value& document);

// Returns the labels for `mirror` and `failover` of a service or a volume. `labels` are those that
// the file gives it. Errors: kInvalid if these have other values.
Result<Labels> mirror_labels_of(const Value& definition, const Value& labels);

// Returns true if the document has the line `x-edgeswarm: {defaults: swarm}`.
bool asks_for_swarm(const Value& document);

}  // namespace es::client::compose
