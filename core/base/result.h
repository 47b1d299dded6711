#pragma once
// Result<T>: the value of an operation, or the reason why it failed. Use it for failures of
// operations only. Bugs are assertions, and normal outcomes (not the leader, no suitable node) have
// types of their own.

#include <array>
#include <cstdint>
#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/assert.h"
#include "core/base/fields.h"

namespace es {

// What kind of failure it is; services/daemon/api maps it to an HTTP status.
enum class Errc {
  kInvalid,   // the request is invalid in any state (400)
  kNotFound,  // 404
  kConflict,  // the name is taken, or the object is in use (409)
  // The version is not the current one ("update out of sequence", 500 as in Swarm)
  kOutOfSequence,
  kPrecondition,  // the state of the cluster does not allow it (400)
  kUnauthorized,  // a certificate, token or role does not allow it (403)
  kUnavailable,   // no leader, no quorum, not a manager, peer gone (503)
  kLimit,         // a limit was reached (429 or 413)
  kUnsupported,   // (501)
  kCorrupt,       // invalid or damaged bytes
  kIo,            // the operating system reported an error
  kTimeout,
};

// Which failure it is, for the cases on which code depends. The API sends it beside the message.
// Code never looks at the text of an error, which is only for people.
enum class Reason : uint8_t {
  kNone = 0,
  kNoLeader = 1,       // the managers have no leader
  kNodeTimeout = 2,    // another node has not answered in time
  kPortInUse = 3,      // another service or task has a port that is to be published
  kOutOfSequence = 4,  // Errc::kOutOfSequence, which has no HTTP status of its own
  kNoSuchTask = 5,     // no task, container or service has the name
  kShuttingDown = 6,   // the node shuts down
  kFenced = 7,         // another board has the node's identity
  kInterrupted = 8,    // the user has pressed Ctrl-C; only the command line has this reason
  kMirrorIsSound = 9,  // a pass has failed for an export or for the owner's disk
  kNoRoom = 10,        // a disk is too full for the data
  kProvenDamage = 11,  // a pass has failed because the owner's disk has damaged a file
};
constexpr auto enum_names(Reason) {
  using enum Reason;
  return std::array{EnumName{kNone, "none"},
                    EnumName{kNoLeader, "no-leader"},
                    EnumName{kNodeTimeout, "node-timeout"},
                    EnumName{kPortInUse, "port-in-use"},
                    EnumName{kOutOfSequence, "out-of-sequence"},
                    EnumName{kNoSuchTask, "no-such-task"},
                    EnumName{kShuttingDown, "shutting-down"},
                    EnumName{kFenced, "fenced"},
                    EnumName{kInterrupted, "interrupted"},
                    EnumName{kMirrorIsSound, "mirror-is-sound"},
                    EnumName{kNoRoom, "no-room"},
                    EnumName{kProvenDamage, "proven-damage"}};
}

struct Error {
  Error() = default;
  Error(Errc kind, std::string text, Reason why = Reason::kNone)
      : code(kind), reason(why), message(std::move(text)) {}

  Errc code = Errc::kInvalid;
  Reason reason = Reason::kNone;
  std::string message;  // one clear sentence for a person, without a trailing dot

  bool operator==(const Error&) const = default;
};

// Returns the error with `prefix` in front of its message.
Error prefixed(const std::string& prefix, const Error& error);

template <class T>
class [[nodiscard]] Result {
  static_assert(!std::is_reference_v<T>, "Result holds values");

 public:
  Result(T value) : value_(std::move(value)), ok_(true) {}
  // A parameter by value would cost each of the many thousand callers a move and a destructor.
  Result(Error&& error) : error_(std::move(error)), ok_(false) {}
  Result(const Error& error) : error_(error), ok_(false) {}
  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
  {
    construct_from(other);
  }
  Result(Result&& other) noexcept { construct_from(std::move(other)); }
  Result& operator=(Result other) noexcept {
    destroy();
    construct_from(std::move(other));
    return *this;
  }
  ~Result() { destroy(); }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok(); }

  // Pre: ok().
  T& value() & {
    ES_ASSERT(ok());
    return value_;
  }
  const T& value() const& {
    ES_ASSERT(ok());
    return value_;
  }
  T&& value() && {
    ES_ASSERT(ok());
    return std::move(value_);
  }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  // Pre: !ok().
  const Error& error() const& {
    ES_ASSERT(!ok());
    return error_;
  }
  Error&& error() && {
    ES_ASSERT(!ok());
    return std::move(error_);
  }

  // These two are for ES_CHECK and ES_TRY, which have just asked ok().
  T&& unchecked_value() { return std::move(value_); }
  Error&& unchecked_error() { return std::move(error_); }

  T value_or(T other) && { return ok() ? std::move(value_) : std::move(other); }

 private:
  template <class Other>
  void construct_from(Other&& other) {
    ok_ = other.ok_;
    if (ok_)
      new (&value_) T(std::forward<Other>(other).value_);
    else
      new (&error_) Error(std::forward<Other>(other).error_);
  }
  void destroy() { ok_ ? value_.~T() : error_.~Error(); }

  // A std::variant for each of the hundreds of types would be slow to compile.
  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error&& error) : error_(std::move(error)) {}
  Result(const Error& error) : error_(error) {}

  bool ok() const { return !error_.has_value(); }
  explicit operator bool() const { return ok(); }
  const Error& error() const& {
    ES_ASSERT(!ok());
    return *error_;
  }
  Error&& error() && {
    ES_ASSERT(!ok());
    return *std::move(error_);
  }
  Error&& unchecked_error() { return *std::move(error_); }

 private:
  std::optional<Error> error_;
};

using Status = Result<void>;

// These are not inline, and take a literal as it is, because that keeps their callers small.
Error invalid(std::string message);
Error invalid(const char* message);
Error not_found(std::string message);
Error not_found(const char* message);
Error unavailable(std::string message);
Error unavailable(const char* message);
Error precondition(std::string message);
Error precondition(const char* message);
Error unsupported(std::string message);
Error unsupported(const char* message);
Error over_limit(std::string message);
Error over_limit(const char* message);
Error conflict(std::string message);
Error conflict(const char* message);
Error corrupt(std::string message);
Error corrupt(const char* message);

}  // namespace es

#define ES_CONCAT_INNER(a, b) a##b
#define ES_CONCAT(a, b) ES_CONCAT_INNER(a, b)

// ES_CHECK(call()): if the call fails, returns its error from the enclosing function.
#define ES_CHECK(expression)                                          \
  do {                                                                \
    if (auto es_check_result = (expression); !es_check_result.ok()) { \
      return es_check_result.unchecked_error();                       \
    }                                                                 \
  } while (false)

// ES_TRY(auto value, call()): declares `value` with the result's value, or returns the error.
#define ES_TRY(declaration, expression) \
  ES_TRY_INNER(ES_CONCAT(es_try_, __LINE__), declaration, expression)
// NOLINTBEGIN(bugprone-macro-parentheses): a declaration cannot stand in parentheses.
#define ES_TRY_INNER(name, declaration, expression) \
  auto name = (expression);                         \
  if (!name.ok()) return name.unchecked_error();    \
  declaration = name.unchecked_value()
// NOLINTEND(bugprone-macro-parentheses)
