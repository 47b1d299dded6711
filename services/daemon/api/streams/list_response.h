#pragma once
// reply_list: responds to a request for a list. It creates the documents while the client reads
// them. A thousand tasks with large specifications could need more memory than a board has, and
// writing them all at once would block the loop.

#include <cstddef>
#include <functional>

#include "services/daemon/api/call.h"

namespace es::daemon::api {

// `document` creates the document with an index, from 0. It is called in order, maybe long after
// reply_list() has returned. A short list is sent as a whole, with its length; a longer one is sent
// in chunks.
void reply_list(const CallPtr& call, size_t count, std::function<Json(size_t)> document);

}  // namespace es::daemon::api
