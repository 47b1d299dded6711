#include "services/client/cli/format/log_line.h"

#include "services/client/cli/command.h"
#include "services/client/spec/values.h"
#include "services/shared/http/message.h"

namespace es::client::cli {

std::string LogLine::detail(const std::string& name) const {
  const auto found = details.find(name);
  return found == details.end() ? std::string() : found->second;
}

Result<LogLine> parse_log_line(std::string_view payload, bool has_time) {
  LogLine line;
  const auto word = [&payload] {
    const std::string_view first = payload.substr(0, payload.find(' '));
    payload.remove_prefix(std::min(first.size() + 1, payload.size()));
    return first;
  };
  if (has_time) line.time = word();
  std::string_view details = word();
  line.text = payload;
  while (!details.empty()) {
    const std::string_view pair = details.substr(0, details.find(','));
    details.remove_prefix(std::min(pair.size() + 1, details.size()));
    const size_t equals = pair.find('=');
    if (equals == std::string_view::npos) return corrupt("the log's details are damaged");
    ES_TRY(std::string name, http::percent_decode(pair.substr(0, equals), true));
    ES_TRY(line.details[name], http::percent_decode(pair.substr(equals + 1), true));
  }
  return line;
}

}  // namespace es::client::cli
