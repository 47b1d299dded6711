#include "services/shim/propagation.h"

#include "services/shim/system_call.h"
#include "services/shim/text.h"

namespace es::shim {

namespace {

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

}  // namespace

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

}  // namespace es::shim
