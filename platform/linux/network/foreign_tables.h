#pragma once
// The firewall rules of other programs, as far as they stop the packets of tasks.

#include <set>
#include <string>

namespace es::network {

// Tables of others, such as "inet filter", that drop forwarded packets unless one of their rules
// accepts them: by their policy, as ufw and Docker do, or by a last rule, as firewalld does.
std::set<std::string> tables_that_drop_forwarded();

}  // namespace es::network
