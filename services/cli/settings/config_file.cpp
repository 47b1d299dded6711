#include "services/cli/settings/config_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/args/advice.h"
#include "services/cli/format/human.h"
#include "services/cli/args/syntax.h"

namespace es::cli {

namespace {

constexpr size_t kMaxConfigBytes = 64 << 10;
constexpr size_t kMaxKeyBytes = 24;  // a longer word may be a secret without its key

struct ConfigLine {
  int number = 0;
  std::string_view text;  // points into the file
  std::string_view key() const { return trimmed(cut_at(text, '=').first); }
};

// Without comments and empty lines.
std::vector<ConfigLine> config_lines(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<ConfigLine> lines;
  for (int number = 1; !text.empty(); ++number) {
    const auto [line, rest] = cut_at(text, '\n');
    if (const std::string_view words = trimmed(line); !words.empty() && words[0] != '#')
      lines.push_back({number, words});
    text = rest;
  }
  return lines;
}

std::string unknown_setting(std::string_view key) {
  std::vector<std::string> keys;
  for (const auto table : {daemon_flags(), file_keys()}) {
    for (const Setting& setting : table) keys.emplace_back(setting.key);
  }
  const auto meant = nearest(key, keys);
  return "unknown key \"" + std::string(key) + "\"" +
         (meant ? "; did you mean " + *meant + "?" : "");
}

// A comment after a value would silently become a part of it.
Result<std::string> value_in(const ConfigLine& line) {
  const std::string_view value = trimmed(cut_at(line.text, '=').second);
  if (std::ranges::any_of(value, [](unsigned char c) { return c < ' ' && c != '\t'; }))
    return invalid("contains a control character");
  if (value.size() >= 2 && value.front() == '"' && value.back() == '"')
    return std::string(value.substr(1, value.size() - 2));
  if (value.find(" #") != value.npos || value.find("\t#") != value.npos)
    return invalid("put a comment on its own line, or a value with '#' in double quotes");
  return std::string(value);
}

std::optional<ConfigFault> take_config_line(const ConfigLine& line, Settings& to) {
  const std::string_view key = line.key();
  if (line.text.find('=') == line.text.npos || key.size() > kMaxKeyBytes ||
      key.find(' ') != key.npos)
    return ConfigFault{"must be KEY = VALUE"};
  if (key == "config") return ConfigFault{"a configuration file cannot include another one"};
  const auto flag = std::ranges::find(daemon_flags(), key, &Setting::key);
  const bool is_flag = flag != daemon_flags().end();
  const auto setting = is_flag ? flag : std::ranges::find(file_keys(), key, &Setting::key);
  if (!is_flag && setting == file_keys().end()) return ConfigFault{unknown_setting(key)};
  const auto value = value_in(line);
  const Status taken = value.ok() ? setting->take(*value, to) : value.error();
  if (taken.ok()) return std::nullopt;
  std::string why = taken.error().message;
  if (is_flag && value.ok() && !why.starts_with('"')) why = "\"" + shortened(*value) + "\": " + why;
  return ConfigFault{std::string(key) + ": " + why, is_flag};
}

Status overwrite(int file, const std::string& path, std::string_view bytes, ptrdiff_t offset) {
  if (lseek(file, offset, SEEK_SET) == offset && os::write_all(file, bytes) && fsync(file) == 0)
    return {};
  return os::os_error("cannot write " + path);
}

}  // namespace

std::vector<ConfigFault> take_config(std::string_view text, Settings& to) {
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return {{"the file is in UTF-16; save it as UTF-8"}};
  std::vector<ConfigFault> faults;
  for (const ConfigLine& line : config_lines(text)) {
    if (const auto fault = take_config_line(line, to))
      faults.push_back(
          {"line " + std::to_string(line.number) + ": " + fault->sentence, fault->stops_daemon});
  }
  for (const char* sentence : drop_contradictions(to)) faults.push_back({sentence, false});
  return faults;
}

Result<std::vector<ConfigFault>> take_config_file(const std::string& path, Settings& to) {
  ES_TRY(const std::string text, os::read_file(path, kMaxConfigBytes));
  to.config_file = path;
  return take_config(text, to);
}

std::optional<int> read_daemon_flags(Call& call, Settings& to) {
  Syntax syntax(call, {"daemon", "daemon --data-dir /mnt/usb/edgeswarm --hostname pi-kitchen",
                       "daemon --config /etc/edgeswarm.conf"});
  // Values are applied in the order of these declarations, so the other flags override the file.
  syntax.value("config", "FILE",
               "Read settings from FILE, one KEY = VALUE per line; each flag is also a key",
               [&](const std::string& path) -> Status {
                 ES_TRY(const auto faults, take_config_file(path, to));
                 for (const ConfigFault& fault : faults) {
                   if (fault.stops_daemon) return invalid(fault.sentence);
                 }
                 for (const ConfigFault& fault : faults)
                   call.console.err("edgeswarm: " + one_line(path + ": " + fault.sentence) + "\n");
                 return {};
               });
  for (const Setting& flag : daemon_flags()) {
    syntax.value(flag.key, flag.word, flag.help,
                 [&flag, &to](const std::string& text) { return flag.take(text, to); });
  }
  to.registries.proxies = registry::Proxies::from_environment();
  return syntax.parse();
}

void declare_config(Syntax& syntax, std::string& path) {
  if (os::exists(kDefaultConfigFile)) path = kDefaultConfigFile;
  syntax.text(path, "config", "FILE", "Settings of this board (default /etc/edgeswarm.conf)");
}

void follow_run_dir(Call& call, const Settings& settings) {
  if (call.socket_path == kDefaultSocket) call.socket_path = socket_in(settings.run_dir);
}

Status strike_out(const std::string& path, std::string_view key) {
  ES_TRY(const std::string text, os::read_file(path, kMaxConfigBytes));
  for (const ConfigLine& line : config_lines(text)) {
    if (line.key() != key) continue;
    ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY));
    std::string comment = "#" + std::string(key) + " used";
    if (comment.size() > line.text.size()) comment = "#used";
    comment.resize(line.text.size(), ' ');
    // The line may span two sectors. After a power cut between them, it must be a comment, and not
    // half a token.
    ES_CHECK(overwrite(file.get(), path, "#", line.text.data() - text.data()));
    ES_CHECK(overwrite(file.get(), path, comment, line.text.data() - text.data()));
  }
  return {};
}

}  // namespace es::cli
