#pragma once
// The firewall rules of other programs, as far as they stop the packets of tasks or nodes. A table
// is in the way if it drops packets unless one of its rules accepts them: by its policy, as with
// ufw and Docker, or by a last rule, as with firewalld. Those rules are not evaluated.

#include <set>
#include <string>
#include <vector>

namespace es::dataplane {

// One sentence for each table that drops forwarded packets.
std::vector<std::string> forwarding_warnings();

// The tables that drop incoming packets, such as "inet filter".
std::set<std::string> tables_that_drop_incoming();

}  // namespace es::dataplane
