#pragma once
// History: the requests of clients, their responses, and the times of both. The simulator or a test
// with real daemons records it under faults, and checker.h checks it afterwards.
//
// An object is independent and has a version: a service (by name), a node, or the cluster. Each
// write has its own value, so the value in a read identifies the write. If an object is removed and
// created again with the same name, `created_by` distinguishes the two.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace es::linearizability {

// A word in a history. Equal words have equal tokens. 0: the empty word.
using Token = uint32_t;

enum class Kind : uint8_t { kCreate, kUpdate, kRollback, kRemove, kRead };

enum class Outcome : uint8_t {
  kOk,
  kAbsent,   // of a read: the object does not exist
  kFailed,   // nothing changed; says nothing about the object
  kExists,   // nothing changed, because the object already exists
  kMissing,  // nothing changed, because the object does not exist
  kUnknown,  // no clear response: it may take effect at any later time, or never
};

struct Operation {
  int64_t invoked_at = 0;
  int64_t completed_at = 0;  // ignored if kUnknown
  Token client = 0;
  Token object = 0;
  Kind kind = Kind::kRead;
  Token created_by = 0;  // the write that created the object; made= in the text
  uint64_t version = 0;  // the version that an update is based on, or that a read saw
  Token value = 0;  // written or seen; of a rollback, the target at that version, if it is known
  Outcome outcome = Outcome::kUnknown;

  bool operator==(const Operation&) const = default;
};

// Limit for a history that is read from text; it bounds the memory of the checker.
constexpr size_t kMaxOperations = 1'000'000;

class History {
 public:
  Token token(std::string_view word);
  const std::string& word(Token token) const { return words_[token]; }

  // Records an invocation. Returns its index for complete(). An operation without complete() has an
  // unknown outcome.
  size_t begin(Operation operation);
  // Pre: at >= invoked_at. The caller may then fill in the fields that it learned from the
  // response.
  Operation& complete(size_t index, int64_t at, Outcome outcome);
  const std::vector<Operation>& operations() const { return operations_; }

  // Reads one operation a line:
  //     INVOKED COMPLETED CLIENT OBJECT KIND [made=WORD] [version=N] [value=WORD] OUTCOME
  // COMPLETED is '-' if the outcome is unknown. Empty lines and lines that begin with '#' are
  // ignored. Returns an error that names the line, or an empty string.
  std::string read(std::string_view text);
  std::string text(const Operation& operation) const;
  std::string text() const;

 private:
  std::string read_line(std::string_view line);

  std::vector<std::string> words_{std::string()};
  std::map<std::string, Token, std::less<>> tokens_;
  std::vector<Operation> operations_;
};

std::string_view to_string(Kind kind);
std::string_view to_string(Outcome outcome);

}  // namespace es::linearizability
