#pragma once
// The rules of iptables-legacy, which nftables does not show. Follows the first packet of a
// connection through a listing of them, as nftables/rule_evaluation.h does with a dump.

#include <string_view>

#include "platform/linux/dataplane/nftables/rule_evaluation.h"

namespace es::dataplane {

// `listing`: the output of `iptables -S`; any bytes are safe. `chain`: a built-in one. Knows the
// options with which Docker and ufw accept devices and ports. A rule with any other does not match.
bool listed_rules_accept(std::string_view listing, std::string_view chain, const Packet& packet);

}  // namespace es::dataplane
