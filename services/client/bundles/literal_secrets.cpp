#include "services/client/bundles/literal_secrets.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::client::bundles {

namespace {

// A key with its chain of certificates is smaller.
constexpr size_t kMaxKeyFileBytes = 64 << 10;

// A program that reads keys has the first line, too, but no key after it.
bool has_private_key(std::string_view text) {
  constexpr size_t kMinKeyDigits = 40;
  for (const std::string_view mark : {"PRIVATE KEY-----", "PRIVATE KEY BLOCK-----"}) {
    const size_t begin = text.find(mark);
    const size_t end = begin == text.npos ? begin : text.find("-----END", begin);
    if (end == text.npos) continue;
    size_t digits = 0;
    for (const char c : text.substr(begin, end - begin)) {
      digits = is_alphanumeric(c) || c == '+' || c == '/' ? digits + 1 : 0;
      if (digits == kMinKeyDigits) return true;
    }
  }
  return false;
}

}  // namespace

bool is_literal_secret(std::string_view name, std::string_view value) {
  std::string words = lowered(name);
  std::ranges::replace_if(words, [](char c) { return !is_alphanumeric(c); }, '_');
  return os::matches_any(
             "*password* *passwd* *passphrase* *_pass *secret *secret_* *token *token_*", words) &&
         !words.ends_with("_file") && !value.empty() &&
         !os::matches_any("/* ./* ../* true false yes no on off 0 1", lowered(value));
}

std::string find_literal_secret(const ProjectStack& project) {
  for (const StackFile& one : project.stack.files) {
    if (one.kind == FileKind::kConfig && one.spec && has_private_key(one.spec->data))
      return one.location + "it has a private key";
  }
  for (const StackService& one : project.stack.services) {
    for (const std::string& entry : one.container().env) {
      const KeyValue variable = split_key_value(entry);
      if (is_literal_secret(variable.key, variable.value) || has_private_key(variable.value))
        return one.location + "the value of " + variable.key + " seems to be secret";
    }
  }
  for (const BoundPath& source : project.paths) {
    for (const auto& [path, file] : source.content.file_list()) {
      if (file.kind != layers::TarEntry::Kind::kFile || file.size_bytes > kMaxKeyFileBytes)
        continue;
      const std::string own = source.content.path + (source.content.is_file() ? "" : path);
      if (has_private_key(os::read_file(own, kMaxKeyFileBytes).value_or("")))
        return source.location + source.title_of(path) + " has a private key";
    }
  }
  return {};
}

}  // namespace es::client::bundles
