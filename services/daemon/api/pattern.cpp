#include "services/daemon/api/pattern.h"

#include <bitset>
#include <optional>

#include "core/base/ascii.h"
#include "core/base/utf8.h"

namespace es::daemon::api {

namespace {

// Offsets in the text at which the part of the pattern that was read so far can end.
using MatchEnds = std::bitset<512>;
using ByteSet = std::bitset<256>;

constexpr int kMaxGroupDepth = 8;  // bounds the recursion
constexpr std::string_view kPatternOperators = "\\.[]()|^$*+?{";

// Reads the pattern once, and follows all possible matches at the same time.
class PatternSearch {
 public:
  PatternSearch(std::string_view pattern, std::string_view text)
      : rest_(pattern), text_(text.substr(0, MatchEnds().size() - 1)) {}

  // Returns nothing for invalid syntax.
  std::optional<bool> run() {
    MatchEnds anywhere;
    for (size_t i = 0; i <= text_.size(); ++i) anywhere[i] = true;
    const bool is_found = alternatives(anywhere, 0).any();
    return is_valid_ && rest_.empty() ? std::optional(is_found) : std::nullopt;
  }

 private:
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  uint8_t next() {
    is_valid_ = is_valid_ && !rest_.empty();
    if (!is_valid_) return 0;
    const char c = rest_.front();
    rest_.remove_prefix(1);
    return static_cast<uint8_t>(c);
  }

  MatchEnds alternatives(const MatchEnds& from, int depth) {
    MatchEnds ends;
    is_valid_ = is_valid_ && depth <= kMaxGroupDepth;
    do {
      MatchEnds at = from;
      while (is_valid_ && !rest_.empty() && rest_[0] != '|' && rest_[0] != ')')
        at = piece(at, depth);
      ends |= at;
    } while (is_valid_ && take("|"));
    return ends;
  }

  MatchEnds piece(const MatchEnds& from, int depth) {
    if (take("^")) return from & MatchEnds().set(0);
    if (take("$")) return from & MatchEnds().set(text_.size());
    if (take("(?:") || take("(")) {
      const MatchEnds ends = alternatives(from, depth + 1);
      is_valid_ = is_valid_ && take(")");
      return take("?") ? ends | from : ends;
    }
    if (std::string_view("*+?{").find(rest_[0]) != std::string_view::npos) is_valid_ = false;
    const ByteSet bytes = take(".") ? ~ByteSet() : take("[") ? bracket() : single();
    const bool is_star = take("*");
    const bool repeats = is_star || take("+");
    const bool has_mark = take("?");  // after * and +, it only prefers a shorter match
    MatchEnds ends = is_star || (has_mark && !repeats) ? from : MatchEnds();
    if (from.none()) return ends;
    for (size_t i = 0; i < text_.size(); ++i) {
      if ((from[i] || (repeats && ends[i])) && bytes[static_cast<uint8_t>(text_[i])])
        ends[i + 1] = true;
    }
    return ends;
  }

  // One character, which may be escaped, or \d or \w.
  ByteSet single() {
    const bool is_escaped = take("\\");
    const uint8_t c = next();
    if (!is_escaped || !is_alphanumeric(static_cast<char>(c))) return ByteSet().set(c);
    is_valid_ = is_valid_ && (c == 'd' || c == 'w');
    const ByteSet digits = range('0', '9');
    return c == 'd' ? digits : digits | range('a', 'z') | range('A', 'Z') | range('_', '_');
  }

  // After "[". A "]" at the beginning stands for itself.
  ByteSet bracket() {
    const bool is_negated = take("^");
    ByteSet bytes;
    do {
      if (rest_.starts_with("[:")) is_valid_ = false;
      if (rest_.size() > 2 && rest_[0] != '\\' && rest_[1] == '-' && rest_[2] != ']') {
        const uint8_t first = next();
        take("-");
        const uint8_t last = next();
        is_valid_ = is_valid_ && first <= last;
        bytes |= range(first, last);
      } else {
        bytes |= single();
      }
    } while (is_valid_ && !take("]"));
    return is_negated ? ~bytes : bytes;
  }

  static ByteSet range(uint8_t first, uint8_t last) {
    ByteSet bytes;
    for (size_t c = first; c <= last; ++c) bytes[c] = true;
    return bytes;
  }

  std::string_view rest_;  // of the pattern
  std::string_view text_;
  bool is_valid_ = true;
};

}  // namespace

Result<bool> search_pattern(std::string_view pattern, std::string_view text) {
  if (pattern.find_first_of(kPatternOperators) == pattern.npos)
    return text.substr(0, MatchEnds().size() - 1).find(pattern) != text.npos;
  if (const std::optional<bool> is_found = PatternSearch(pattern, text).run()) return *is_found;
  return invalid("invalid pattern \"" + shortened(pattern) +
                 "\" in a filter: use . [ ] \\d \\w ^ $ | ( ) and, after a character, * + ?");
}

std::string pattern_of_glob(std::string_view glob) {
  std::string pattern = "^";
  bool is_in_bracket = false;
  for (size_t i = 0; i < glob.size(); ++i) {
    const bool is_escaped = glob[i] == '\\' && i + 1 < glob.size();
    const char c = glob[is_escaped ? ++i : i];
    if (!is_escaped && (is_in_bracket || c == '[')) {
      is_in_bracket = c != ']';
      pattern += c;
    } else if (!is_escaped && (c == '*' || c == '?')) {
      pattern += c == '*' ? "[^/]*" : "[^/]";
    } else {
      if (!is_alphanumeric(c)) pattern += '\\';
      pattern += c;
    }
  }
  return pattern + "$";
}

}  // namespace es::daemon::api
