// The files that `site ls` reads, and the texts from which a site makes its report.

#include "services/client/fleet/site_report.h"

#include "core/base/redaction.h"
#include "services/client/fleet/site_list.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::client::fleet;
  const std::string text(es::fuzz::Input(data, size).view());
  static_cast<void>(parse_published_bundle(text).ok());
  static_cast<void>(parse_report(text).ok());
  ES_ASSERT(es::redacted(es::redactable(text)) == es::redactable("redacted"));
  es::schema::Overview overview;
  overview.nodes.emplace_back().name = text;
  overview.problems.emplace().emplace_back().cause = text;
  ES_ASSERT(parse_report(report_text(report_of(overview, false))).ok());
  return 0;
}
