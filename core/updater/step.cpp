#include "core/updater/step.h"

namespace es::updater {

namespace {

Fault fault_of(const Error& error) {
  if (error.reason == Reason::kInterrupted) return Fault::kInterrupted;
  switch (error.code) {
    case Errc::kUnavailable:
    case Errc::kTimeout:
    case Errc::kOutOfSequence:
      return Fault::kOutage;
    case Errc::kIo:
      return Fault::kNoRoom;
    case Errc::kConflict:
      return Fault::kOthersTurn;
    default:
      return Fault::kRefused;
  }
}

}  // namespace

Outcome Outcome::of(const Status& status) {
  return status.ok() ? Outcome() : Outcome{fault_of(status.error()), status.error()};
}

}  // namespace es::updater
