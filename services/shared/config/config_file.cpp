#include "services/shared/config/config_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/closest_match.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/text_file.h"

namespace es::config {

namespace {

constexpr size_t kMaxConfigBytes = 64 << 10;  // enough for dozens of SSH keys
// Messages do not quote a longer key, as it may be a secret. One that has only lower-case letters and
// '-' may be twice as long.
constexpr size_t kMaxKeyBytes = 24;

struct ConfigLine {
  int number = 0;
  std::string_view text;  // points into the file
  std::string_view key() const { return trimmed(cut_at(text, '=').first); }
};

// Without comments and empty lines.
std::vector<ConfigLine> config_lines(std::string_view text) {
  std::vector<ConfigLine> lines;
  int number = 0;
  for (const std::string_view line : os::text_lines(text)) {
    ++number;
    if (const std::string_view words = trimmed(line); !words.empty() && words[0] != '#')
      lines.push_back({number, words});
  }
  return lines;
}

std::string unknown_setting(std::string_view key) {
  std::vector<std::string> keys;
  for (const auto table : {daemon_flags(), file_keys()}) {
    for (const Setting& setting : table) keys.emplace_back(setting.key);
  }
  // A key without its first word, such as "window", is too far from "bundle-window" for a misspelling.
  std::vector<std::string> longer_keys;
  for (const std::string& one : keys) {
    if (one.ends_with("-" + std::string(key))) longer_keys.push_back(one);
  }
  std::optional<std::string> suggestion = closest_match(key, keys);
  if (longer_keys.size() == 1 || longer_keys.size() == 2)
    suggestion = joined_with(longer_keys, " or ");
  return "unknown key \"" + std::string(key) + "\"" +
         (suggestion ? "; did you mean " + *suggestion + "?" : "");
}

// A comment after a value would silently become a part of it.
Result<std::string> parse_line_value(const ConfigLine& line) {
  const std::string_view value = trimmed(cut_at(line.text, '=').second);
  if (std::ranges::any_of(value, [](unsigned char c) { return c < ' ' && c != '\t'; }))
    return invalid("contains a control character");
  if (value.size() >= 2 && value.front() == '"' && value.back() == '"')
    return std::string(value.substr(1, value.size() - 2));
  if (value.find(" #") != value.npos || value.find("\t#") != value.npos)
    return invalid("put a comment on its own line, or a value with '#' in double quotes");
  return std::string(value);
}

// The files on boards are stored data, so a key that was renamed keeps its effect.
std::string_view present_name_of(std::string_view key) {
  constexpr std::pair<std::string_view, std::string_view> kRenamedKeys[] = {
      {"group", "socket-group"}, {"label", "engine-label"}, {"overlay", "dt-overlay"}};
  for (const auto& [former, present] : kRenamedKeys) {
    if (key == former) return present;
  }
  return key;
}

std::optional<ConfigError> apply_config_line(const ConfigLine& line, Settings& to) {
  const std::string_view key = line.key();
  const bool is_plain = key.find_first_not_of("abcdefghijklmnopqrstuvwxyz-") == key.npos;
  if (line.text.find('=') == line.text.npos || key.size() > kMaxKeyBytes * (is_plain ? 2 : 1) ||
      key.find_first_of(" \t:") != key.npos)
    return ConfigError{"must be KEY = VALUE"};
  if (key == "config") return ConfigError{"a configuration file cannot include another one"};
  const std::string_view name = present_name_of(key);
  const auto flag = std::ranges::find(daemon_flags(), name, &Setting::key);
  const bool is_flag = flag != daemon_flags().end();
  const auto setting = is_flag ? flag : std::ranges::find(file_keys(), name, &Setting::key);
  if (!is_flag && setting == file_keys().end()) return ConfigError{unknown_setting(key)};
  const auto value = parse_line_value(line);
  const Status status = value.ok() ? setting->apply(*value, to) : value.error();
  if (status.ok()) return std::nullopt;
  std::string why = status.error().message;
  if (is_flag && value.ok() && !why.starts_with('"')) why = "\"" + shortened(*value) + "\": " + why;
  return ConfigError{std::string(key) + ": " + why, "wrong value for " + std::string(key)};
}

// Finds what an editor may have done to a line.
std::optional<ConfigError> find_editor_damage(const ConfigLine& line) {
  if (const Status valid = os::check_encoding(line.text); !valid.ok())
    return ConfigError{valid.error().message};
  const std::string_view value = trimmed(cut_at(line.text, '=').second);
  const auto is_curly = [](std::string_view text) {
    return std::ranges::any_of(std::array{"“", "”", "„", "‘", "’", "‚", "«", "»"},
                               [&](const char* quote) { return text.starts_with(quote); });
  };
  const bool ends_curly = value.starts_with('"') && (value.ends_with("”") || value.ends_with("“"));
  if (!is_curly(value) && !ends_curly) return std::nullopt;
  return ConfigError{"the value has curly quotes; replace them with straight ones"};
}

// Whether the line sets `key`, or would without one typing error, or with its '='.
bool is_line_about(const ConfigLine& line, std::string_view key) {
  for (const char* ends : {"=", "=: \t"}) {
    std::string word(trimmed(line.text.substr(0, line.text.find_first_of(ends))));
    for (char& c : word) c = c == '_' ? '-' : lower(c);
    if (is_within_one_edit(word, key)) return true;
  }
  return false;
}

// Handles the wrong lines for which the default would be a guess about data or access. Pre: all valid
// lines are applied.
ConfigError::Stops fail_safely(const ConfigLine& line, const std::vector<ConfigLine>& all,
                               Settings& to) {
  using enum ConfigError::Stops;
  // Beside a line with the right key, a similar key is just unknown.
  const auto is_about = [&](std::string_view key) {
    return line.key() == key ||
           (is_line_about(line, key) && std::ranges::count(all, key, &ConfigLine::key) == 0);
  };
  for (const char* key : {"data-dir", "run-dir", "store-alignment", "listen-addr"}) {
    if (is_about(key)) return kDaemon;
  }
  if (is_about("remote-exec")) to.allows_remote_exec = false;
  if ((is_about("socket-group") || is_about("group")) && to.socket_group.empty())
    to.socket_group = "0";
  if (is_about("root-key") && to.root_key.empty()) {
    to.bundle_keys.clear();  // That key may have revoked them.
    return kChannels;
  }
  return is_about("bundle-window") ? kChannels : kNothing;
}

Status overwrite(int file, const std::string& path, std::string_view bytes, ptrdiff_t offset) {
  if (lseek(file, offset, SEEK_SET) == offset && os::write_all(file, bytes) && fsync(file) == 0)
    return {};
  return os::os_error("cannot write " + path);
}

}  // namespace

std::vector<ConfigError> apply_config(std::string_view text, Settings& to) {
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return {{.message = "the file is in UTF-16; save it as UTF-8",
             .stops = ConfigError::Stops::kDaemon,
             .concerns_wifi = true,
             .concerns_ssh_keys = true}};
  std::vector<ConfigError> problems;
  std::vector<std::pair<size_t, ConfigLine>> skipped_lines;  // with the index of their problem
  const std::vector<ConfigLine> lines = config_lines(text);
  for (const ConfigLine& line : lines) {
    const auto refusal = apply_config_line(line, to);
    const auto damage = find_editor_damage(line);
    if (!refusal && !damage) continue;
    if (refusal) skipped_lines.emplace_back(problems.size(), line);
    const ConfigError& problem = damage ? *damage : *refusal;
    const std::string place = "line " + std::to_string(line.number) + ": ";
    // Without a known key, only the words of a line tell what it was meant for. Zero bytes hide them.
    const bool is_unknown = refusal && refusal->summary == refusal->message;
    const auto has = [&](std::string_view word) {
      return line.text.find('\0') != line.text.npos ||
             (is_unknown && lowered(line.text).find(word) != std::string::npos);
    };
    problems.push_back({.message = place + problem.message,
                        .summary = place + problem.summary,
                        .concerns_wifi = is_line_about(line, "wifi-ssid") ||
                                         is_line_about(line, "wifi-password") || has("wifi"),
                        .concerns_ssh_keys = is_line_about(line, "ssh-key") || has("ssh")});
  }
  for (const auto& [index, line] : skipped_lines)
    problems[index].stops = fail_safely(line, lines, to);
  const bool is_wifi_incomplete = to.board.wifi_ssid.empty() != to.board.wifi_password.empty();
  for (const char* message : drop_conflicting_settings(to))
    problems.push_back({.message = message, .concerns_wifi = is_wifi_incomplete});
  return problems;
}

// Notepad appends ".txt", and Windows hides it.
std::optional<ConfigError> find_misnamed_copy(const std::string& path) {
  const std::string target = os::link_target(AT_FDCWD, path);
  const std::string copy = (target.starts_with('/') ? target : path) + ".txt";
  if (!os::exists(copy)) return std::nullopt;
  return ConfigError{copy + " is not read; remove \".txt\" from its name, or delete it"};
}

Result<std::vector<ConfigError>> apply_config_file(const std::string& path, Settings& to) {
  ES_TRY(const std::string text, os::read_file(path, kMaxConfigBytes));
  to.config_file = path;
  return apply_config(text, to);
}

// A line may span several sectors. After a power cut between them, it must be a comment, and not
// half a token. So the first step changes only one byte.
Status erase_setting(const std::string& path, std::string_view key) {
  ES_TRY(const std::string text, os::read_file(path, kMaxConfigBytes));
  for (const ConfigLine& line : config_lines(text)) {
    if (line.key() != key) continue;
    ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY));
    ES_CHECK(overwrite(file.get(), path, "#", line.text.data() - text.data()));
  }
  return resume_erasing(path, key);
}

// The key with '#' for its first letter marks the line until all of its value is gone.
Status resume_erasing(const std::string& path, std::string_view key) {
  ES_TRY(const std::string text, os::read_file(path, kMaxConfigBytes));
  const std::string mark = "#" + std::string(key.substr(1));
  for (const std::string_view whole : os::text_lines(text)) {
    const std::string_view line = trimmed(whole);
    if (!line.starts_with(mark)) continue;
    ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY));
    std::string blanked = mark;
    blanked.resize(line.size(), ' ');
    ES_CHECK(overwrite(file.get(), path, blanked, line.data() - text.data()));
    std::string comment = "#" + std::string(key) + " used";
    if (comment.size() > line.size()) comment = "#used";
    comment.resize(std::max(comment.size(), mark.size()), ' ');
    ES_CHECK(overwrite(file.get(), path, comment, line.data() - text.data()));
  }
  return {};
}

}  // namespace es::config
