#include "services/onboard/doctor/bug_report.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"
#include "platform/linux/os/os_error.h"
#include "services/client/console/status_text.h"
#include "services/client/engine/overview.h"
#include "services/shared/json/write.h"
#include "services/shared/version/version.h"

namespace es::client {

namespace {

constexpr size_t kSpeedChunkBytes = 4 << 20;  // what a card erases at once
constexpr size_t kSpeedChunks = 8;
constexpr Duration kCardSpeedTimeout = seconds(10);
constexpr Duration kCipherSpeedTime = milliseconds(200);
constexpr std::string_view kRemovedText = "[removed]";

// A program that is missing leaves its error in the report. Nothing here lists environments, settings,
// serial numbers or the output of tasks.
constexpr const char* kCollectScript = R"sh(exec 2>&1 </dev/null
show() { printf '\n## %s\n' "$1"; timeout 10 sh -c "$2"; }
show Kernel 'uname -srvm; cat /proc/cmdline /proc/uptime /proc/loadavg; [ ! -e /run/edgeswarm-card ] || cat /run/edgeswarm-card'
show Processor 'grep -E "^(model name|Features|CPU part|Revision|flags)" /proc/cpuinfo | sort -u'
show Memory 'grep -E "^(Mem|Swap|Dirty|Cma)" /proc/meminfo; for p in $(pidof edgeswarm); do grep "^Pss:" /proc/$p/smaps_rollup; done'
show 'Card interface' 'cat /sys/kernel/debug/mmc*/ios; grep -E " (mmcblk[0-9]|sd[a-z]|nvme[0-9]n1) " /proc/diskstats'
show 'Failed units' 'systemctl --no-pager --no-legend --failed'
show 'Log of the daemon' 'journalctl --no-pager --no-hostname -o short-monotonic -n 300 -u edgeswarm -t edgeswarm _TRANSPORT=stdout'
show 'Warnings of the kernel' 'dmesg --level=emerg,alert,crit,err,warn | grep -viE "process|task|comm|oom|\[[0-9]+\]" | tail -n 100')sh";

std::string rate_text(size_t bytes, Instant began) {
  const double taken_s = static_cast<double>((os::steady_now() - began).ns + 1) / 1e9;
  return human_size(static_cast<uint64_t>(static_cast<double>(bytes) / taken_s)) + "/s";
}

// The data is random, because some disks compress.
Result<std::string> card_speed(const std::string& directory) {
  const os::FileHandle file(open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  if (!file) return os::os_error("cannot write to " + directory);
  ES_CHECK(
      os::check_room(os::disk_space(file.get()), kSpeedChunks * kSpeedChunkBytes, 0, Room::kLow));
  std::string chunk =
      crypto::Aead::make(crypto::Cipher::kChaCha20Poly1305, crypto::random_bytes(32))
          ->seal(std::string(kSpeedChunkBytes - crypto::kSealOverhead, '\0'), "");
  size_t bytes = 0;
  Instant began = os::steady_now();
  for (; bytes < kSpeedChunks * chunk.size() && os::steady_now() < began + kCardSpeedTimeout;
       bytes += chunk.size()) {
    if (!os::write_all(file.get(), chunk) || fdatasync(file.get()) != 0)
      return os::os_error("cannot write to " + directory);
  }
  const std::string written = rate_text(bytes, began);
  posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
  began = os::steady_now();
  for (size_t at = 0; at < bytes; at += chunk.size()) {
    if (pread(file.get(), chunk.data(), chunk.size(), static_cast<off_t>(at)) < 0)
      return os::os_error("cannot read from " + directory);
  }
  return "writes " + written + ", reads " + rate_text(bytes, began);
}

// The blocks have the size of a TLS record.
std::string speed_of(const std::function<void(const std::string&)>& process) {
  const std::string block(16 << 10, 'x');
  size_t bytes = 0;
  const Instant began = os::steady_now();
  for (; os::steady_now() < began + kCipherSpeedTime; bytes += block.size()) process(block);
  return rate_text(bytes, began);
}

std::string cipher_speed(crypto::Cipher cipher) {
  const auto aead = crypto::Aead::make(cipher, std::string(crypto::key_size(cipher), 'k'));
  return speed_of([&](const std::string& block) { aead->seal_with({}, block, ""); });
}

// Causes, images and volumes quote tasks and their specifications, so only the kinds of the problems stay.
schema::Overview without_task_texts(schema::Overview overview) {
  for (schema::Problem& one : *overview.problems) {
    one.cause = one.kind;
    one.command.clear();
    if (one.object == "volume") one.name.clear();
  }
  for (schema::ServiceOverview& one : overview.services) one.image.clear();
  overview.volumes.clear();
  for (schema::NodeOverview& node : overview.nodes) {
    if (!node.readings) continue;
    node.readings->mirrors.clear();
    node.readings->docker_volumes.clear();
    for (wire::Incident& one : node.readings->incidents) one.reason.clear();
    for (auto* disk : {&node.readings->data_disk, &node.readings->volumes_disk}) {
      if (*disk) (*disk)->holder.clear();
    }
  }
  return overview;
}

std::string collected_text() {
  const Result<os::ProgramAnswer> answer = os::ask_program({"/bin/sh", "-c", kCollectScript});
  if (!answer.ok()) return "\n" + answer.error().message + "\n";
  std::string text;
  bool is_log = false;
  for (const std::string_view line : split_nonempty(answer->output, '\n')) {
    if (line.starts_with("## ")) is_log = line == "## Log of the daemon";
    text += (line.starts_with("## ") ? "\n" : "") +
            one_line(is_log ? without_free_fields(line) : line) + "\n";
  }
  return text;
}

}  // namespace

std::string_view without_free_fields(std::string_view line) {
  const std::string head(cut_at(line, '=').first);
  if (os::matches_any("*:?raft:* *:?store:* *:?disk:* *:?time:* *:?transport:* *:?session:*", head))
    return line;
  for (size_t at = line.find('='); at != line.npos; at = line.find('=', at + 1)) {
    const size_t key = line.rfind(' ', at) + 1;
    if (!os::matches_any("node task service slot term cluster version",
                         std::string(line.substr(key, at - key))))
      return line.substr(0, key);
  }
  return line;
}

std::string without_secrets(std::string text, const std::vector<std::string>& secrets) {
  for (const std::string& secret : secrets) {
    for (size_t at = 0; !secret.empty() && (at = text.find(secret, at)) != text.npos;
         at += kRemovedText.size())
      text.replace(at, secret.size(), kRemovedText);
  }
  for (const std::string_view mark : {"TKN-1-", "KEY-1-", "SITE-1.", "://"}) {
    for (size_t at = 0; (at = text.find(mark, at)) != text.npos;) {
      at += mark.size();
      const bool is_url = mark == "://";
      const auto word = std::string_view(text).substr(
          at, text.find_first_of(is_url ? "/ \n\"" : " \n\"", at) - at);
      const size_t size = is_url ? word.rfind('@') : word.size();
      if (size != word.npos) text.replace(at, size, kRemovedText);
    }
  }
  return text;
}

std::string bug_report(Report& report, const std::string& checks) {
  BoardDescription board = report.board;
  board.serial.clear();
  auto status = fetch_overview(report.engine, false);
  if (status.ok()) *status = without_task_texts(std::move(*status));
  json::Json readings = json::write(report.readings);
  for (size_t i = 0; status.ok() && i < status->nodes.size(); ++i) {
    const schema::NodeOverview& node = status->nodes[i];
    if (node.id == status->self.id && node.readings) readings = json::write(*node.readings);
  }
  const auto card = card_speed(report.settings.data_dir);
  const std::string text =
      std::string("# edgeswarm ") + version::kVersion + ", commit " + version::kGitCommit +
      "\n\n## Board\n" + report.host_info.os_name + ", Linux " + report.host_info.kernel_release +
      "\n" + json::print(json::write(board)) + "\n\n## Readings\n" + json::print(readings) +
      "\n\n## Checks\n" + checks + "\n## Status\n" +
      (status.ok() ? status_text(*status, 120, 60) : status.error().message + "\n") +
      "\n## Speed\ncard: " + (card.ok() ? *card : "not measured; " + card.error().message) +
      "\nChaCha20-Poly1305: " + cipher_speed(crypto::Cipher::kChaCha20Poly1305) +
      "\nAES-128-GCM: " + cipher_speed(crypto::Cipher::kAes128Gcm) +
      "\nSHA-256: " + speed_of([](const std::string& block) { crypto::sha256(block); }) + "\n" +
      collected_text();
  return without_secrets(text, {report.settings.join_token, report.settings.board.wifi_password});
}

}  // namespace es::client
