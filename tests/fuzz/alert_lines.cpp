// The file of `bundle create --alerts`.

#include "core/model/alert_settings.h"
#include "services/client/cli/args/alert_flags.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto alerts = es::client::cli::parse_alert_lines(es::fuzz::Input(data, size).view());
  ES_ASSERT(!alerts.ok() || alerts->size() <= es::kMaxAlertReceivers);
  return 0;
}
