#pragma once
// Validates what nodes report about themselves and their tasks. A member is trusted with its own
// tasks, but must not damage the tables of others. An invalid description of a node is rejected as
// a whole. From the report of a task, only the invalid parts are removed.

#include <cstddef>
#include <string>

#include "core/base/result.h"
#include "core/model/address.h"
#include "core/model/limits.h"
#include "core/model/node.h"
#include "core/model/task.h"
#include "core/model/volume_copy.h"
#include "core/wire/session.h"

namespace es::identity {

constexpr size_t kMaxHostnameBytes = 253;  // RFC 1123 §2.1
constexpr size_t kMaxHostnameLabelBytes = 63;
// A description with this many labels and resources must fit into a JoinRequest
// (authorization.cpp).
constexpr size_t kMaxEngineLabels = 64;
constexpr size_t kMaxEngineLabelBytes = 8 * 1024;  // names and values of all labels together
constexpr size_t kMaxGenericResources = 64;
// For a task's message, for its error, and for the reason why a log is incomplete
constexpr size_t kMaxStatusBytes = 1024;

// Accepts parts of letters, digits, '-' and '_', separated by dots. Each part begins and ends with
// a letter or a digit. RFC 1123 §2.1 does not allow '_', but some boards have it in their names.
// Errors: kInvalid.
Status check_hostname(std::string_view hostname);

// Checks the sizes, ranges and characters of the fields. Errors: kInvalid, in one sentence.
Status check_description(const NodeDescription& description);

// Checks the address that a node reports for itself: a numeric address of a single machine, and a
// port. Errors: kInvalid.
Status check_address(const SocketAddress& address);

// Shortens a text from a node if it is too long, and replaces control characters by "?".
void sanitize_text(std::string& text);

// Applies sanitize_text() to the texts of `status`. Returns false if an agent must not report this
// status.
bool sanitize_observation(TaskStatus& status);

// Drops the images that no honest node reports: invalid ones, and those above kMaxStoredImages.
void sanitize_images(std::vector<StoredImage>& images);

// Drops the volumes that no honest node reports: invalid names, duplicates, and those above
// kMaxVolumesPerNode.
void sanitize_inventory(std::vector<VolumeSummary>& volumes);
void sanitize_inventory(wire::VolumeInventory& inventory);

// Drops the devices and names that are malformed, or exceed the limits.
void sanitize_devices(DeviceInventory& inventory);

}  // namespace es::identity
