#include "services/shim/bind_sources.h"

#include "services/shim/propagation.h"
#include "services/shim/system_call.h"

namespace es::shim {

namespace {

// Must cover all options that depend on the source: ,"ro","nosuid","nodev","noexec","rro"
constexpr size_t kMaxMountOptionBytes = 64;

// `options`: the rest of a JSON array of strings, and what follows it.
void remove_option(char* options, size_t size, const char* quoted_name) {
  const Bytes name = bytes_of(quoted_name);
  for (size_t at = 0; at < size && options[at] != ']'; ++at) {
    if (options[at] != ',' || !after_prefix({options + at + 1, size - at - 1}, name).data) continue;
    for (size_t i = 0; i <= name.size; ++i) options[at + i] = ' ';
  }
}

bool adjust_options(int config, const BindSource& source, bool& is_stateful) {
  const long flags = mount_flags(source.path);
  if (flags < 0 || seek(config, source.options_offset) < 0) return false;
  char options[kMaxMountOptionBytes];
  const long n = read(config, options, sizeof options);
  if (n <= 0) return false;
  const size_t size = static_cast<size_t>(n);
  if ((flags & MS_RDONLY) == 0) remove_option(options, size, "\"ro\"");
  if ((flags & MS_NOSUID) == 0) remove_option(options, size, "\"nosuid\"");
  if ((flags & MS_NODEV) == 0) remove_option(options, size, "\"nodev\"");
  if ((flags & MS_NOEXEC) == 0) remove_option(options, size, "\"noexec\"");
  // A file has no submounts, and crun 1.8.1 fails on it (findings/crun-rro-on-a-file.sh).
  const int directory = open_at(AT_FDCWD, source.path, O_PATH | O_DIRECTORY);
  if (directory == -ENOTDIR) remove_option(options, size, "\"rro\"");
  if (directory >= 0) close(directory);
  if (source.may_hold_state && directory != -ENOTDIR && (flags & MS_RDONLY) == 0)
    is_stateful = true;
  return seek(config, source.options_offset) >= 0 && write(config, options, size) == n;
}

// `word`: of the command line. A failure is reported as a source that does not exist.
void create_source(char* word) {
  const Bytes path = after_prefix(bytes_of(word), bytes_of(kCreateSourceOption));
  if (path.data == nullptr || exists(path.data)) return;
  char* const text = word + (path.data - word);
  for (size_t end = 1; end <= path.size; ++end) {
    const char next = text[end];
    if (next != '/' && next != '\0') continue;
    text[end] = '\0';
    make_directory(text, 0755);
    text[end] = next;
  }
}

// `word`: of the command line.
bool check_propagation(const char* word, Reason& reason) {
  const char* shared = after_prefix(bytes_of(word), bytes_of(kSharedSourceOption)).data;
  const char* slave = after_prefix(bytes_of(word), bytes_of(kSlaveSourceOption)).data;
  if (shared == nullptr && slave == nullptr) return true;
  const char* path = shared != nullptr ? shared : slave;
  const Propagation propagation = propagation_of(path);
  if (propagation.is_shared || (propagation.is_slave && slave != nullptr)) return true;
  reason.add("cannot apply bind-propagation: ");
  reason.add(path);
  reason.add(" is not on a shared mount; run `mount --make-shared` on its mount point");
  return false;
}

}  // namespace

bool prepare_bind_mounts(const Options& options, bool& is_stateful, Reason& reason) {
  for (char** word = options.words; word + 1 != options.runtime; ++word) {
    create_source(*word);
    if (!check_propagation(*word, reason)) return false;
    BindSource source;
    if (!parse_source(*word, source)) continue;
    if (!exists(source.path)) {
      // Docker's message.
      reason.add("invalid mount config for type \"bind\": bind source path does not exist: ");
      reason.add(source.path);
      return false;
    }
    const int config = open_at(kTaskDirectory, "config.json", O_RDWR);
    const bool is_adjusted = config >= 0 && adjust_options(config, source, is_stateful);
    if (config >= 0) close(config);
    if (!is_adjusted) {
      reason.add("cannot copy the mount flags of the bind source path ");
      reason.add(source.path);
      return false;
    }
  }
  return true;
}

}  // namespace es::shim
