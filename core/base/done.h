#pragma once
// Done<T>: the completion callback of an asynchronous operation.

#include <functional>

#include "core/base/result.h"

namespace es {

// Called at most once, on the event loop's thread. Each operation documents its errors, and when
// the callback is not called.
template <class T>
using Done = std::function<void(Result<T>)>;

}  // namespace es
