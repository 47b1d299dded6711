#include "services/client/backup/scheduled_run.h"

#include <csignal>

#include "core/base/utf8.h"
#include "core/wire/backup_stream.h"
#include "core/wire/codec.h"
#include "platform/linux/os/message_socket.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/summary.h"
#include "services/client/console/exit_code.h"
#include "services/client/engine/upgrade.h"

namespace es::client::backup {

namespace {

// The longest silence of the node that stores the backup. Its disk may have to spin up, or to sync.
constexpr Duration kDestinationTimeout = minutes(10);
// For the error, and for the warnings. They are stored with the schedule, on the cards of all managers.
constexpr size_t kMaxRunTextBytes = 1'000;

// The file as the node reads it from its disk.
class ReturnedFile final : public layers::ByteSource {
 public:
  explicit ReturnedFile(const os::MessageSocket& node) : node_(node) {}

  Result<std::string_view> next() override {
    if (has_ended_) return std::string_view();
    ES_TRY(chunk_, node_.receive());
    has_ended_ = chunk_.empty();
    return std::string_view(chunk_);
  }

 private:
  const os::MessageSocket& node_;
  std::string chunk_;
  bool has_ended_ = false;
};

// Returns the parts that it has written.
Result<std::vector<ListedPart>> send_backup(const Console& console, const wire::BackupOrder& order,
                                            const os::MessageSocket& node, uint64_t& size_bytes) {
  const auto sink = [&](std::string_view bytes) {
    size_bytes += bytes.size();
    return bytes.empty() ? Status() : node.send(bytes);
  };
  ES_TRY(auto records, SealedWriter::open(sink, order.passphrase));
  BackupWriter out(std::move(records));
  const BackupSpec& spec = order.spec;
  ES_CHECK(copy_cluster(console, order.api_socket,
                        {spec.has_images, spec.has_volumes, spec.has_bind_volumes}, out));
  ES_CHECK(out.finish());
  ES_CHECK(node.send({}));
  return out.parts();
}

// Does what `backup inspect` does, and returns the parts.
Result<std::vector<ListedPart>> verify_returned(const wire::BackupOrder& order,
                                                const os::MessageSocket& node,
                                                const ListedPart& written_state) {
  ReturnedFile file(node);
  // The node must not choose the cost, which would be memory of a manager.
  ES_TRY(auto records, SealedReader::open(file, order.passphrase, kKeyCost));
  ES_TRY(const Contents contents, verify(BackupReader(std::move(records))));
  // The earlier backups have the same passphrase, but other times.
  if (contents.parts.front() != written_state) return corrupt("it is another backup");
  ES_CHECK(tables_of(contents));
  return contents.parts;
}

Status make_backup(const Console& console, const wire::BackupOrder& order, BackupRun& run) {
  ES_TRY(const os::FileHandle socket,
         upgrade(EngineClient(order.api_socket), "/edgeswarm/v1/backup/schedule/stream", ""));
  const os::MessageSocket node({socket.get(), kDestinationTimeout, nullptr});
  ES_CHECK(node.receive());  // no volume is read unless the disk is there
  ES_TRY(const auto written, send_backup(console, order, node, run.size_bytes));
  const auto parts = verify_returned(order, node, written.front());
  if (!parts.ok()) return prefixed("the file could not be verified: ", parts.error());
  std::string gaps;
  for (const ListedPart& listed : *parts) {
    if (!listed.error.empty()) gaps += "; " + incomplete_text(listed);
  }
  ES_CHECK(node.send(gaps.empty() ? wire::kBackupVerified : wire::kBackupIncomplete));
  ES_TRY(run.file, node.receive());
  return gaps.empty() ? Status() : unavailable("wrote " + run.file + gaps);
}

}  // namespace

int run_scheduled_backup() {
  std::signal(SIGPIPE, SIG_IGN);
  const os::MessageSocket parent({wire::kBackupOrderFd, std::nullopt, nullptr});
  const Result<std::string> message = parent.receive();
  const auto order = message.ok() ? wire::decode<wire::BackupOrder>(*message) : message.error();
  if (!order.ok()) return kExitFailure;
  BackupRun run;
  Console console = system_console();
  console.is_terminal = false;
  console.err = [&run](std::string_view line) {
    if (run.warnings.size() + line.size() <= kMaxRunTextBytes) run.warnings += line;
  };
  if (const Status made = make_backup(console, *order, run); !made.ok())
    run.error = made.error().message;
  run.error = shortened(run.error, kMaxRunTextBytes);
  run.file = shortened(run.file);
  return parent.send(wire::encode(run)).ok() ? kExitSuccess : kExitFailure;
}

}  // namespace es::client::backup
