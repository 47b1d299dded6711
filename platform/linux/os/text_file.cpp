#include "platform/linux/os/text_file.h"

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/file.h"

namespace es::os {

std::vector<std::string_view> text_lines(std::string_view bytes) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  const char end = bytes.find('\n') == bytes.npos ? '\r' : '\n';
  std::vector<std::string_view> lines;
  while (!bytes.empty()) {
    auto [line, rest] = cut_at(bytes, end);
    if (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
    while (line.ends_with('\r')) line.remove_suffix(1);
    lines.push_back(line);
    bytes = rest;
  }
  return lines;
}

Status check_encoding(std::string_view line) {
  if (line.find('\0') != line.npos || line.starts_with("\xff\xfe") || line.starts_with("\xfe\xff"))
    return invalid("the text is in UTF-16, or has a zero byte; save the file as UTF-8");
  return is_utf8(line) ? Status() : invalid("the text is not in UTF-8; save the file as UTF-8");
}

Result<std::string> plain_text(std::string_view bytes, const std::string& name) {
  std::string text;
  text.reserve(bytes.size() + 1);
  size_t number = 0;
  for (const std::string_view line : text_lines(bytes)) {
    ++number;
    if (const Status valid = check_encoding(line); !valid.ok())
      return invalid(name + ":" + std::to_string(number) + ": " + valid.error().message);
    text.append(line).push_back('\n');
  }
  if (!bytes.empty() && !bytes.ends_with('\n') && !bytes.ends_with('\r')) text.pop_back();
  return text;
}

Result<std::string> read_text_file(const std::string& path, size_t max_bytes) {
  ES_TRY(const std::string bytes, read_file(path, max_bytes));
  return plain_text(bytes, path);
}

}  // namespace es::os
