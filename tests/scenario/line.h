#pragma once
// Line: one line of a scenario: a command, words, and key=value options
// (docs/internals/formats/scenarios.md). Parsing is strict: each command takes out the words and
// options that it knows, and the rest is an error.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"

namespace es::scenario {

class Line {
 public:
  // Returns nothing for an empty line or a comment. Errors: an open quote, a key without a name.
  static Result<std::optional<Line>> parse(std::string_view text);

  const std::string& command() const { return command_; }

  // Takes the next word that is not an option. Errors: kInvalid, with `what` is missing.
  Result<std::string> word(std::string_view what);
  std::optional<std::string> optional_word();

  // The rest of the line as a line of its own: its command is the next word. Errors: kInvalid if
  // there is none.
  Result<Line> inner() const;
  // Appends the number to the first word: "web" becomes "web3".
  Line numbered(uint64_t number) const;

  // Takes an option out and returns its value, or nothing if it is missing. Errors: kInvalid if the
  // line has it twice.
  Result<std::optional<std::string>> option(std::string_view key);
  // Takes out a repeatable option and returns all its values.
  std::vector<std::string> options(std::string_view key);
  // Takes out all options whose key starts with `prefix`, and returns them without it: for
  // label.az=az1, "label." returns {"az", "az1"}.
  std::vector<std::pair<std::string, std::string>> options_below(std::string_view prefix);

  // Errors: kInvalid if words or options are left.
  Status finish() const;

 private:
  std::string command_;
  std::vector<std::string> words_;
  std::vector<std::pair<std::string, std::string>> options_;
};

// All of these return kInvalid, with the text in question, if they cannot parse it.
Result<uint64_t> parse_number(std::string_view text);
// Comma-separated; "" and "none" are empty lists
Result<std::vector<uint64_t>> parse_numbers(std::string_view text);
// The reverse of parse_numbers(); an empty list is "none".
std::string list_text(const std::vector<std::string>& words);
std::string list_text(const std::vector<uint64_t>& numbers);
Result<bool> parse_switch(std::string_view text, std::string_view yes, std::string_view no);
std::vector<std::string> split(std::string_view text, char separator);

}  // namespace es::scenario
