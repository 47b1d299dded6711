#include "platform/linux/mirrors/mirror_directory.h"

#include "core/wire/codec.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"

namespace es::mirrors {

namespace {

constexpr const char* kStateFile = "/mirror";

}  // namespace

std::string MirrorState::new_generation() { return crypto::random_bytes(16); }

Result<std::optional<MirrorState>> MirrorDirectory::state() const {
  const Result<std::string> bytes = os::read_small_file(path_ + kStateFile);
  if (bytes.ok()) return std::optional(wire::decode<MirrorState>(*bytes).value_or({}));
  if (bytes.error().code != Errc::kNotFound) return bytes.error();
  return std::optional<MirrorState>();
}

Status MirrorDirectory::save(const MirrorState& state) const {
  return os::write_file_atomically(path_ + kStateFile, wire::encode(state), 0600);
}

Status MirrorDirectory::create(const Origin& origin) const {
  ES_CHECK(remove());
  ES_CHECK(os::make_directories(data_path(), 0700));
  return save({origin});
}

Status MirrorDirectory::remove() const {
  if (!os::exists(path_)) return {};
  ES_CHECK(os::remove_file(path_ + kStateFile));
  return os::remove_tree(path_);
}

}  // namespace es::mirrors
