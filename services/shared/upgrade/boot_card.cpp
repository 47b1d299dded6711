#include "services/shared/upgrade/boot_card.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdlib>
#include <memory>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"
#include "services/shared/upgrade/systems.h"

namespace es::upgrade {

namespace {

constexpr uint32_t kBootStateMagic = 0x31425345;
constexpr std::array<off_t, 2> kBootStateOffsets{1 << 20, 2 << 20};

struct BootSector {
  uint32_t magic = 0;
  uint32_t sequence = 0;
  BootState state;
  uint32_t checksum = 0;
  std::array<char, 488> padding = {};
};
static_assert(sizeof(BootSector) == 512 && std::endian::native == std::endian::little);

// The CRC-32 of zlib, over the words before the checksum.
uint32_t checksum_of(const BootSector& sector) {
  uint32_t crc = UINT32_MAX;
  for (const uint32_t word : {sector.magic, sector.sequence, sector.state.good_slot,
                              sector.state.trial_slot, sector.state.attempts_left}) {
    crc ^= word;
    for (int bit = 0; bit < 32; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0xedb88320 : 0);
  }
  return ~crc;
}

struct NewestSector {
  BootSector sector;  // the defaults if no copy is valid
  size_t index = 1;   // in kBootStateOffsets
};

Result<NewestSector> read_newest_sector(const std::string& device) {
  ES_TRY(const os::FileHandle file, os::open_file(device, O_RDONLY));
  NewestSector newest;
  for (size_t index = 0; index < kBootStateOffsets.size(); ++index) {
    BootSector one;
    if (pread(file.get(), &one, sizeof one, kBootStateOffsets[index]) != ssize_t{sizeof one})
      return os::os_error("cannot read the boot state on " + device);
    if (one.magic == kBootStateMagic && one.checksum == checksum_of(one) &&
        (newest.sector.magic == 0 || one.sequence > newest.sector.sequence))
      newest = {one, index};
  }
  return newest;
}

// The start of a slot as the card has it. The page cache would only repeat what was written.
class UncachedSlot final : public layers::ByteSource {
 public:
  UncachedSlot(os::FileHandle file, uint64_t size_bytes)
      : file_(std::move(file)), rest_(size_bytes) {
    // A file system may lack direct I/O, but a block device does not.
    if (fcntl(file_.get(), F_SETFL, O_DIRECT) != 0)
      posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED);
  }

  Result<std::string_view> next() override {
    const ssize_t size = read(file_.get(), buffer_.data(),
                              static_cast<size_t>(std::min<uint64_t>(rest_, buffer_.size())));
    if (size < 0) return os::os_error("cannot read the new system from the card");
    rest_ -= static_cast<uint64_t>(size);
    return std::string_view(buffer_.data(), static_cast<size_t>(size));
  }

 private:
  os::FileHandle file_;
  uint64_t rest_;
  alignas(kSystemBlockBytes) std::array<char, layers::kMaxChunkBytes> buffer_;
};

Result<std::string_view> next_unless_cancelled(layers::ByteSource& bytes,
                                               const os::Cancellation& cancellation) {
  if (!cancellation.check().ok()) return unavailable("the daemon is stopping");
  return bytes.next();
}

Status write_slot(const std::string& slot, uint64_t size_bytes, layers::ByteSource& bytes,
                  const os::Cancellation& cancellation) {
  // With O_EXCL, the kernel refuses a partition that is mounted.
  ES_TRY(const os::FileHandle file, os::open_file(slot, O_WRONLY | O_EXCL));
  if (lseek(file.get(), 0, SEEK_END) < static_cast<off_t>(size_bytes) ||
      lseek(file.get(), 0, SEEK_SET) != 0)
    return invalid("the new system is larger than " + slot + "; write a new card");
  for (os::WritePacer pacer;;) {
    ES_TRY(const std::string_view chunk, next_unless_cancelled(bytes, cancellation));
    if (chunk.empty()) break;
    if (!pacer.write(file.get(), chunk).ok()) return os::os_error("cannot write " + slot);
  }
  return fsync(file.get()) == 0 ? Status() : os::os_error("cannot sync " + slot);
}

}  // namespace

std::optional<BootCard> BootCard::find() {
  const char* const variable = std::getenv("EDGESWARM_CARD");
  const std::string path = variable == nullptr ? "/run/edgeswarm-card" : variable;
  BootCard card(path, os::read_small_file(path).value_or(""));
  if (card.value("version").empty()) return std::nullopt;
  return card;
}

std::string BootCard::value(std::string_view key) const {
  return std::string(value_of_key(lines_, key));
}

SystemDescription BootCard::description() const {
  const bool has_slots = value("loader") == "u-boot" && running_slot() != 0;
  return {value("version"), has_slots ? leading_number<uint32_t>(value("card-layout")) : 0};
}

uint32_t BootCard::running_slot() const { return leading_number<uint32_t>(value("slot")); }

std::string BootCard::shipped_program() const {
  return value("program").empty() ? "/usr/bin/edgeswarm" : value("program");
}

Result<BootState> BootCard::read_state() const {
  ES_TRY(const NewestSector newest, read_newest_sector(value("device")));
  return newest.sector.state;
}

Status BootCard::write_state(const BootState& state) const {
  const std::string device = value("device");
  ES_TRY(const NewestSector newest, read_newest_sector(device));
  if (newest.sector.state == state) return {};
  BootSector sector{kBootStateMagic, newest.sector.sequence + 1, state};
  sector.checksum = checksum_of(sector);
  ES_TRY(const os::FileHandle file, os::open_file(device, O_WRONLY));
  const off_t offset = kBootStateOffsets[1 - newest.index];
  if (pwrite(file.get(), &sector, sizeof sector, offset) != ssize_t{sizeof sector} ||
      fsync(file.get()) != 0)
    return os::os_error("cannot write the boot state on " + device);
  return {};
}

Status BootCard::stop_guard() const {
  return os::write_file_atomically(path_.substr(0, path_.rfind('/') + 1) + "edgeswarm-committed",
                                   "", 0644);
}

Status BootCard::write_idle_slot(const bundle::Part& system, layers::ByteSource& bytes,
                                 const os::Cancellation& cancellation) const {
  const std::string slot = value("slot" + std::to_string(idle_slot()));
  ES_CHECK(write_slot(slot, system.size_bytes, bytes, cancellation));
  ES_TRY(os::FileHandle file, os::open_file(slot, O_RDONLY));
  layers::VerifiedSource written(
      std::make_unique<UncachedSlot>(std::move(file), system.size_bytes), system.digest,
      corrupt(slot + " does not return the system that was written to it; replace the card"));
  for (;;) {
    ES_TRY(const std::string_view chunk, next_unless_cancelled(written, cancellation));
    if (chunk.empty()) return {};
  }
}

}  // namespace es::upgrade
