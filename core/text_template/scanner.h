#pragma once
// Scanner: a position in the text of a template, which consists of literal text and of actions in
// "{{" and "}}". A copy saves the position.

#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::text_template {

class Scanner {
 public:
  // `text` outlives the scanner, and the views that it returns.
  explicit Scanner(std::string_view text) : rest_(text) {}

  // Returns the literal text up to the next action, without the white space that "{{- " and " -}}"
  // remove, and enters that action. Errors: kInvalid if the action has no "}}".
  Result<std::string_view> open_action();
  // False after open_action() if the template has ended.
  bool is_in_action() const { return !action_.empty(); }
  // Reads "}}" or " -}}". Returns false if something else follows.
  bool close_action();

  void skip_blanks();
  // Returns the next byte, or 0 at the end.
  char peek() const { return rest_.empty() ? '\0' : rest_[0]; }
  // True unless the command ends here, with "}}", " -}}", ")" or "|".
  bool has_operand() const;
  // Both read `token` or `word` and the blanks before it, or return false and read nothing. A word
  // must be a whole name.
  bool take(std::string_view token);
  bool take_word(std::string_view word);
  // Reads letters, digits, '_' and '.'; the result may be empty.
  std::string_view take_name();
  // Reads a comment in "/*" and "*/", or returns false and reads nothing.
  bool take_comment();
  // Reads a text in the quotes that peek() shows. Returns nothing for an invalid escape; without
  // `has_all_escapes`, only \" and \\ are valid. Errors: kInvalid if the quote is not closed.
  Result<std::optional<std::string>> take_quoted(bool has_all_escapes);

  size_t remaining_bytes() const { return rest_.size(); }
  // The current action for messages, shortened.
  std::string action() const;

 private:
  std::string_view rest_;    // the text that is not read yet
  std::string_view action_;  // the text from the start of the current action
  bool trims_ = false;       // the last action removes the white space after it
};

}  // namespace es::text_template
