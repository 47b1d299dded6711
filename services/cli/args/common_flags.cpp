#include "services/cli/args/common_flags.h"

#include "services/cli/args/values.h"
#include "services/cli/format/human.h"

namespace es::cli {

void ListOptions::declare(Syntax& syntax) {
  syntax.value("f,filter", "KEY=VALUE", "Show only items that match",
               [this](const std::string& text) -> Status {
                 const size_t equals = text.find('=');
                 if (equals == std::string::npos || equals == 0)
                   return invalid("must be KEY=VALUE");
                 if (!is_utf8(text)) return invalid("must be UTF-8 text");
                 filters.push_back(text);
                 return {};
               });
  declare_format(syntax, format);
  syntax.flag(quiet, "q,quiet", "Show only IDs");
}

void ListOptions::declare_for_tasks(Syntax& syntax) {
  declare(syntax);
  syntax.flag(no_trunc, "no-trunc", "Do not shorten IDs, image names and errors");
  syntax.flag(no_resolve, "no-resolve", "Show IDs instead of names");
}

void declare_availability(Syntax& syntax, std::string& availability) {
  const std::string note = availability.empty() ? "" : " (default " + availability + ")";
  syntax.value("availability", "AVAILABILITY", "Node availability: active, pause or drain" + note,
               parse_into(availability, one_of({"active", "pause", "drain"})));
}

void declare_node_addresses(Syntax& syntax, std::string& advertise, std::string& listen) {
  syntax.text(advertise, "advertise-addr", "IP[:PORT]",
              "Address at which other nodes reach this one (default: detected)");
  syntax.text(listen, "listen-addr", "IP[:PORT]",
              "Address to listen on (default: the daemon's --listen-addr)");
}

void InspectOptions::declare(Syntax& syntax, bool has_pretty) {
  syntax.text(format, "f,format", "FORMAT", "Output format: json, or a template such as '{{.ID}}'");
  if (has_pretty) syntax.flag(pretty, "pretty", "Print a human-readable summary");
}

void WaitOptions::declare(Syntax& syntax) {
  syntax.flag(detach, "d,detach", "Do not wait for the service to converge");
  syntax.flag(quiet, "q,quiet", "Do not show progress");
}

void declare_format(Syntax& syntax, std::string& format) {
  syntax.text(format, "format", "FORMAT",
              "Output format: table, json, or a template such as '{{.ID}}' or "
              "'table {{.ID}}\\t{{.Name}}'");
}

}  // namespace es::cli
