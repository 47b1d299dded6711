// What the other side sends while a bundle travels to a node. The receiver keeps only the true bytes.

#include <sys/socket.h>
#include <unistd.h>

#include "platform/linux/os/socket_pair.h"
#include "services/shared/upgrade/transfer.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/sample_bundle.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es;
  static const fuzz::SampleBundle sample;
  static const bundle::BundleFile file = bundle::BundleFile::open(sample.path).value();
  fuzz::Input input(data, size);
  const size_t role = input.below(3);
  const os::SocketPair pair = os::socket_pair().value();
  ES_ASSERT(os::write_all(pair.far.get(), input.view()));
  shutdown(pair.far.get(), SHUT_WR);
  const os::Cancellation never;
  const upgrade::Transfer transfer(pair.near, never);
  if (role == 0) {
    const Status sent = transfer.send(file);
    ES_ASSERT(sent.ok() || sent.error().message.find('\n') == std::string::npos);
  } else if (role == 1) {
    ES_ASSERT(transfer.receive_header().value_or("").size() <= bundle::kMaxHeaderBytes);
  } else {
    const std::string copy = sample.directory.path() + "/copy.bundle";
    unlink(copy.c_str());
    const Status received =
        transfer.receive_parts(file.header(), file.header_text(), copy,
                               upgrade::transferred_parts(file.header().manifest));
    ES_ASSERT(received.ok() == input.view().starts_with(sample.program));
    ES_ASSERT(received.ok() == os::exists(copy));
  }
  return 0;
}
