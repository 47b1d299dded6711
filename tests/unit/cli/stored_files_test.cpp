#include "services/client/backup/stored_files.h"

#include <doctest.h>
#include <sys/socket.h>

#include <sstream>
#include <thread>

#include "core/base/prng.h"
#include "platform/linux/os/file_handle.h"

namespace es::client::backup {

TEST_CASE("stored files give the bytes at any offset, and a seek wastes little") {
  Prng prng(3);
  std::string contents[2] = {std::string(3'000'000, 0), std::string(70'000, 0)};
  for (std::string& content : contents) {
    for (char& byte : content) byte = static_cast<char>(prng.next());
  }
  int ends[2];
  REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
  const os::FileHandle far(ends[1]);
  size_t sent_bytes = 0;
  size_t wanted_bytes = 0;
  std::jthread node([&] {
    const os::MessageSocket client({far.get(), seconds(30), nullptr});
    for (auto request = client.receive(); request.ok(); request = client.receive()) {
      size_t file = 0, offset = 0, size = 0;
      std::istringstream(*request) >> file >> offset >> size;
      std::string_view rest = contents[file];
      rest = rest.substr(std::min(offset, rest.size()), size);
      sent_bytes += rest.size();
      for (; !rest.empty(); rest.remove_prefix(std::min<size_t>(rest.size(), 50'000)))
        CHECK(client.send(rest.substr(0, 50'000)).ok());
      CHECK(client.send("").ok());
    }
  });
  {
    const os::FileHandle near(ends[0]);
    const os::MessageSocket socket({near.get(), seconds(30), nullptr});
    StoredFiles files(socket);
    std::vector<ReadAt> readers;
    for (const std::string name : {"0 ", "1 "}) {
      readers.push_back(files.open([name](uint64_t offset, uint64_t size) {
        return name + std::to_string(offset) + " " + std::to_string(size);
      }));
    }
    size_t offsets[2] = {};
    for (int i = 0; i < 400; ++i) {
      const size_t file = prng.chance(1, 8);
      const std::string& content = contents[file];
      if (prng.chance(1, 6) || offsets[file] >= content.size())
        offsets[file] = prng.below(content.size());
      const size_t size = 1 + prng.below(70'000);
      const auto bytes = readers[file](offsets[file], size);
      REQUIRE(bytes.ok());
      REQUIRE((*bytes == content.substr(offsets[file], size)));
      offsets[file] += bytes->size();
      wanted_bytes += bytes->size();
    }
    CHECK(files.settle().ok());
  }
  node.join();
  CHECK(sent_bytes < 2 * wanted_bytes);
}

}  // namespace es::client::backup
