// Both sides of a pass, and the import of a volume. For any bytes, each ends with a result or an
// error message, and changes nothing outside its own directory.

#include <sys/socket.h>

#include <filesystem>

#include "core/wire/codec.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/pass_receiver.h"
#include "platform/linux/mirrors/pass_sender.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/scratch_directory.h"

namespace {

using namespace es;
using namespace es::mirrors;

constexpr size_t kMaxInputBytes = 16 << 10;  // it and all replies fit into a socket

struct NoWriters final : Writers {
  Duration pause_limit() const override { return hours(1); }
  Result<std::optional<Instant>> pause() override { return std::optional(kNever); }
  Status resume() override { return {}; }
};

// Runs `reader` on a socket that delivers `bytes`, and then ends.
template <class Reader>
void feed(const std::string& bytes, Reader reader) {
  int ends[2];
  ES_ASSERT(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
  const os::FileHandle near(ends[0]);
  const os::FileHandle far(ends[1]);
  ES_ASSERT(os::write_all(far.get(), bytes) && shutdown(far.get(), SHUT_WR) == 0);
  const auto result = reader(near.get());
  ES_ASSERT(result.ok() || !result.error().message.empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > kMaxInputBytes) return 0;
  static const fuzz::ScratchDirectory scratch;
  static const std::string top = scratch.path() + "/top";
  const std::string bytes(fuzz::Input(data, size).view());
  const std::string source = top + "/source";
  const MirrorIds ids{{{0, 1}}, {{0, 2}}};
  const MirrorGroup group(top + "/mirror", ids);
  std::filesystem::create_directories(source);
  std::filesystem::create_directories(top + "/import");
  ES_ASSERT(os::create_file(source + "/file", "safe", 0600).ok());
  const os::Cancellation cancellation;
  const Origin origin{{"db", {}, {}}, {}, {}};
  TreeIndex index;

  const auto open = [&](const MirrorIds& named) { return MirrorGroup(top + "/mirror", named); };
  const auto receive = [&](int socket) {
    return receive_pass(socket, {}, open, [] {}, cancellation);
  };
  feed(bytes, receive);
  // The first mirror is written directly, and then by the log or the journal, as the second is.
  for (const std::string generation : {"", "1"}) {
    Hello hello;
    for (const VolumeMirrorId id : ids) {
      const MirrorDirectory mirror = group.directory_of(id);
      ES_ASSERT(mirror.create(origin).ok() &&
                mirror.save({origin, id == ids.front() ? generation : "1"}).ok());
      hello.volumes.push_back({id, origin, index.key});
    }
    feed(frame({.kind = Record::kHello, .data = wire::encode(hello)}) + bytes +
             frame({Record::kCommit}),
         receive);
    ES_ASSERT(group.states().ok());
  }
  NoWriters writers;
  feed(frame({Record::kHello}) + bytes, [&](int socket) {
    return send_pass(socket, {{source, [&] { return origin; }, index}}, writers, cancellation);
  });
  layers::StringSource archive(bytes);
  const Status unpacked = unpack_volume(archive, layers::RootedDir::open(top + "/import").value());
  ES_ASSERT(unpacked.ok() || !unpacked.error().message.empty());

  ES_ASSERT(os::read_small_file(source + "/file").value() == "safe");
  for (const char* name : {"/source", "/mirror", "/import"})
    ES_ASSERT(os::remove_tree(top + name).ok());
  ES_ASSERT(std::filesystem::is_empty(top));
  return 0;
}
