#include "core/base/result.h"

namespace es {

Error prefixed(const std::string& prefix, const Error& error) {
  return {error.code, prefix + error.message, error.reason};
}

Error invalid(std::string message) { return {Errc::kInvalid, std::move(message)}; }
Error invalid(const char* message) { return {Errc::kInvalid, message}; }
Error not_found(std::string message) { return {Errc::kNotFound, std::move(message)}; }
Error not_found(const char* message) { return {Errc::kNotFound, message}; }
Error unavailable(std::string message) { return {Errc::kUnavailable, std::move(message)}; }
Error unavailable(const char* message) { return {Errc::kUnavailable, message}; }
Error precondition(std::string message) { return {Errc::kPrecondition, std::move(message)}; }
Error precondition(const char* message) { return {Errc::kPrecondition, message}; }
Error unsupported(std::string message) { return {Errc::kUnsupported, std::move(message)}; }
Error unsupported(const char* message) { return {Errc::kUnsupported, message}; }
Error over_limit(std::string message) { return {Errc::kLimit, std::move(message)}; }
Error over_limit(const char* message) { return {Errc::kLimit, message}; }
Error conflict(std::string message) { return {Errc::kConflict, std::move(message)}; }
Error conflict(const char* message) { return {Errc::kConflict, message}; }
Error corrupt(std::string message) { return {Errc::kCorrupt, std::move(message)}; }
Error corrupt(const char* message) { return {Errc::kCorrupt, message}; }

}  // namespace es
