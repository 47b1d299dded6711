#include "core/orchestrator/node_names.h"

#include "core/base/prng.h"
#include "doctest.h"

namespace es::orchestrator {

TEST_CASE("of two joins under one name in a batch, only a repeated one takes the name") {
  struct Case {
    const char* name;
    bool has_first_started;
    const char* second_ip;
    bool takes_name;
  };
  const Case cases[] = {{"two boards at once", false, "10.0.0.2", false},
                        {"an interrupted join", false, "10.0.0.1", true},
                        {"a reflashed board", true, "10.0.0.1", false}};
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const state::Tables tables;
    state::Draft draft(tables);
    Prng prng(1);
    Node first;
    first.id = NodeId::draw(prng);
    first.description.hostname = "pi";
    first.address.ip = "10.0.0.1";
    first.is_joining = !one.has_first_started;
    draft.put(first);
    Node second = first;
    second.id = NodeId::draw(prng);
    second.address.ip = one.second_ip;

    CHECK(check_name_is_free(draft, second).ok() == one.takes_name);
    claim_name(draft, second);
    CHECK((second.description.hostname == "pi") == one.takes_name);
    CHECK((draft.node(first.id)->description.hostname == "pi") != one.takes_name);
    CHECK(second.description.board_hostname() == "pi");
  }
}

}  // namespace es::orchestrator
