#pragma once
// BootCard: the two system slots of the card image, and the state that tells U-Boot which one to
// boot (docs/internals/formats/card.md). All functions block. Errors of all: kIo, kNotFound.

#include <cstdint>
#include <optional>
#include <string>

#include "core/model/upgrade.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/cancellation.h"
#include "services/shared/bundle/manifest.h"

namespace es::upgrade {

// A slot is the number of its partition: 2 or 3.
struct BootState {
  uint32_t good_slot = 2;
  uint32_t trial_slot = 0;  // 0: none
  uint32_t attempts_left = 0;

  bool operator==(const BootState&) const = default;
};

class BootCard {
 public:
  // Reads /run/edgeswarm-card, or the file that EDGESWARM_CARD names. Returns nothing unless this
  // board runs the card image.
  static std::optional<BootCard> find();

  SystemDescription description() const;
  uint32_t running_slot() const;
  uint32_t idle_slot() const { return running_slot() == 2 ? 3 : 2; }
  // True if U-Boot has counted this boot as an attempt. It stays true after the commit.
  bool is_trial_boot() const { return value("trial") == "1"; }
  // The path of the edgeswarm that is part of the running system.
  std::string shipped_program() const;

  Result<BootState> read_state() const;
  // Durable, and atomic in a power cut. Writes nothing if the card has this state.
  Status write_state(const BootState& state) const;
  // Keeps the card image from rebooting at the end of a trial boot.
  Status stop_guard() const;

  // Writes `bytes`, the content of `system`, to the idle slot at a pace that spares other writers,
  // and reads them back from the card. Errors: those of `bytes`; kInvalid if they do not fit;
  // kCorrupt; kUnavailable if cancelled.
  Status write_idle_slot(const bundle::Part& system, layers::ByteSource& bytes,
                         const os::Cancellation& cancellation) const;

 private:
  BootCard(std::string path, std::string lines)
      : path_(std::move(path)), lines_(std::move(lines)) {}
  std::string value(std::string_view key) const;

  std::string path_;
  std::string lines_;
};

}  // namespace es::upgrade
