#pragma once
// Published ports as text, in Docker's formats.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

using json::Json;

// Reads "8080:80", "80", "53:53/udp", "8000-8010:9000-9010" or
// "published=8080,target=80,protocol=tcp,mode=ingress". Returns an element of EndpointSpec.Ports
// for each port. Errors: kInvalid.
Result<std::vector<Json>> parse_ports(std::string_view text);

// Formats a list of published ports, merging consecutive ones into ranges: "*:8080->80/tcp,
// *:9000-9010->9000-9010/tcp, *:53->53/udp".
std::string ports_text(const Json& ports);

}  // namespace es::client
