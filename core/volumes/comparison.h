#pragma once
// The one comparison of two copies of a volume (docs/internals/design/volumes.md#copies).

#include "core/model/lineage.h"

namespace es::volumes {

// Returns what `copy` is to `other`, and the rule that says so.
LineageVerdict compare(const Lineage& copy, const Lineage& other);

// Returns the verdict for a group of volumes, from those for two parts of it. Only the first volume of
// a group has a stamp, and a task may have opened only some, so the stronger rule speaks for all.
LineageVerdict combine(const LineageVerdict& first, const LineageVerdict& second);

}  // namespace es::volumes
