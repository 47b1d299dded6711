#include "services/daemon/shim/bind_sources.h"

#include "services/daemon/shim/system_call.h"
#include "services/daemon/shim/text.h"

namespace es::daemon::shim {
namespace {

// The propagation type of a mount; see mount_namespaces(7). A bind mount with the propagation
// "shared" or "slave" is silently private if its source is.

struct Propagation {
  bool is_shared = false;
  bool is_slave = false;
};

// Returns -1 after a failure. statx(2) has this number only since Linux 5.8.
int64_t mount_id_of(const char* path) {
  const int file = open_at(AT_FDCWD, path, O_PATH);
  if (file < 0) return -1;
  Text<32> name;
  name.add("/proc/self/fdinfo/");
  name.add_number(static_cast<uint64_t>(file));
  const int info = open_at(AT_FDCWD, name.c_string(), O_RDONLY);
  char text[128];
  const long size = read(info, text, sizeof text);
  close(info);
  close(file);
  for (long at = 0; at < size; ++at) {
    const Bytes rest{text + at, static_cast<size_t>(size - at)};
    if (const Bytes id = after_prefix(rest, bytes_of("mnt_id:\t")); id.data)
      return parse_number(id);
  }
  return -1;
}

// Of the mount that contains `path`; private if that cannot be found out. May block on a file
// server.
// See proc_pid_mountinfo(5): a line begins with the ID, and "-" ends its optional fields. No field
// before them can begin like they do.
Propagation propagation_of(const char* path) {
  const int64_t id = mount_id_of(path);
  const int mounts = open_at(AT_FDCWD, "/proc/self/mountinfo", O_RDONLY);
  Propagation found;
  Text<16> word;
  bool is_first_word = true;
  bool is_wanted = false;
  char chunk[512];
  for (long size; id >= 0 && (size = read(mounts, chunk, sizeof chunk)) > 0;) {
    for (long at = 0; at < size; ++at) {
      if (chunk[at] != ' ' && chunk[at] != '\n') {
        word.add(chunk[at]);
        continue;
      }
      const auto begins = [&](const char* prefix) {
        return after_prefix(word.bytes(), bytes_of(prefix)).data != nullptr;
      };
      is_wanted = is_first_word ? parse_number(word.bytes()) == id : is_wanted && !begins("-");
      if (is_wanted && begins("shared:")) found.is_shared = true;
      if (is_wanted && begins("master:")) found.is_slave = true;
      is_first_word = chunk[at] == '\n';
      word.clear();
    }
  }
  close(mounts);
  return found;
}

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
  // A file has no submounts, and crun 1.8.1 fails on it (tests/upstream/crun-rro-on-a-file.sh).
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

}  // namespace es::daemon::shim
