#pragma once
// What a newer key list does to a cluster (docs/internals/design/security.md#the-root-key). Any
// bundle with an older list may be a thief's, so nothing that it has begun or set may keep a newer
// one away.

#include "core/model/key_list.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Changes nothing unless `list` is newer than the cluster's. Pre: a manager has verified it. Errors:
// kInvalid, kNotFound.
Status adopt_key_list(const SignedKeyList& list, state::Draft& draft);

// Refuses a bundle whose list is older than the cluster's: its manager may have verified it long ago.
// Pre: the draft has a cluster. Errors: kPrecondition.
Status check_not_revoked(const state::Draft& draft, const BundleId& bundle);

}  // namespace es::orchestrator
