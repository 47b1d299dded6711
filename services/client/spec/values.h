#pragma once
// Parses the values of flags, in Docker's notation. Numbers are exact, without floating point. All
// errors are kInvalid, and describe a correct value.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/amount.h"
#include "core/base/result.h"
#include "core/base/text.h"
#include "core/base/time.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

// "true", "1", "false", "0" …, as Go's ParseBool.
Result<bool> parse_bool(std::string_view text);

// Splits a line into words like a shell, with '…', "…" and backslash. Errors: kInvalid (an unclosed
// quote).
Result<std::vector<std::string>> split_words(std::string_view line);
// The same. With `is_compose`, \n and \t outside of '…' are a line feed and a tab, as for Compose.
Result<std::vector<std::string>> split_words_as(std::string_view line, bool is_compose);
// Splits a line of comma-separated values. A field in double quotes can contain commas, and "" for
// a quote.
Result<std::vector<std::string>> split_csv(std::string_view line);

// Converts "KEY=VALUE" strings, as from --label, to a map. The last value of a key wins.
std::map<std::string, std::string> key_values(const std::vector<std::string>& texts);
// Parses an octal file mode up to 07777, as chmod(1) does: "mode=1777", "mode=0755".
Result<uint32_t> parse_mode(const KeyValue& field);

// Reads the first `max_bytes` of a file, or of standard input for "-". Errors: kNotFound, kIo.
Result<std::string> read_input(const std::string& path, size_t max_bytes);
// Reads all of it as os::plain_text(). Errors: kNotFound, kIo, kInvalid.
Result<std::string> read_text_input(const std::string& path, size_t max_bytes);

// Adds each KEY=VALUE to a list of such texts, or replaces the one with its key, without searching
// the list again for each.
void set_variables(json::Json& list, const std::vector<std::string>& variables);

// Converts a value of --since or --until to a query parameter. A duration such as "42m" becomes the
// Unix time that long before `now`; a timestamp or "" is returned unchanged.
Result<std::string> time_parameter(const std::string& text, WallTime now);

// Reads a file of environment variables. A line is "KEY=value", "KEY" to copy the variable from
// this process, or a comment that starts with '#'. Errors: kInvalid (a name with white space),
// kNotFound, kIo.
Result<std::vector<std::string>> read_env_file(const std::string& path);
// Returns "KEY=value" unchanged. Adds the value from this process to "KEY". If there is none,
// returns "KEY", which removes the image's variable.
std::string resolve_env(const std::string& text);

// Image names as users write them: "registry:5000/app:1".
struct ImageName {
  std::string repository;
  std::string tag;  // empty: none
};

// Splits at the first colon after the last slash, so a registry's port is not taken for a tag.
ImageName split_image_name(const std::string& text);

// Checks the image name for a service, and returns its short form with a tag. Errors: kInvalid.
Result<std::string> parse_image(const std::string& text);

// Parses a duration, in the unit of Docker's JSON.
Result<int64_t> parse_nanoseconds(std::string_view text);

// Returns a parser that accepts only these words. Pre: there are at least two.
std::function<Result<std::string>(const std::string&)> one_of(std::vector<std::string> words);

}  // namespace es::client
