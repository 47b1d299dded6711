#include "services/client/engine/cluster_pin.h"

#include "doctest/doctest.h"

namespace es::client {

TEST_CASE("a context sends commands only to the managers of its cluster") {
  struct Case {
    const char* endpoint;
    BoardIdentity board;
    std::string refusal;
  };
  const Case cases[] = {
      {"m1", {true, "home", "M1", {"M1"}}, ""},
      {"m2", {true, "home", "M2", {"M2"}}, ""},  // first contact, but a known manager has named it
      {"w1", {false, "home", "W1", {"M1"}}, "is a worker"},
      {"w1", {true, "home", "W1", {"W1"}}, "calls itself a manager, which no known one confirms"},
      {"w1", {true, "home", "M2", {"M2"}}, "is another node than before"},
      {"m1", {true, "other", "M1", {"M1"}}, "is in another cluster"},
      {"m1", {true, "", "", {}}, "is locked, or in no cluster"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.refusal);
    ClusterPin pin;
    REQUIRE(pin.admit("m1", {true, "home", "M1", {"M1", "M2"}}));
    REQUIRE_FALSE(pin.admit("w1", {false, "home", "W1", {"W1"}}));
    const ClusterPin before = pin;
    CHECK(pin.admit(one.endpoint, one.board) == one.refusal.empty());
    if (one.refusal.empty()) continue;
    CHECK(pin.refusal(one.endpoint, one.board) == one.refusal);
    CHECK(pin == before);
  }
}

TEST_CASE("a board that was off at the first contact must prove that it is a manager") {
  ClusterPin pin;
  REQUIRE(pin.admit("m1", {true, "home", "M1", {"M1", "M2"}, "proof"}));
  CHECK_FALSE(pin.admit("w1", {true, "home", "M1", {"M1"}, ""}));
  CHECK_FALSE(pin.admit("w2", {false, "home", "M2", {"M1", "M2"}, ""}));
  CHECK_FALSE(pin.admit("w2", {true, "home", "M2", {"M1", "M2"}, "guess"}));
  CHECK(pin.admit("m1", {true, "home", "M1", {"M1", "M2"}, "rotated"}));
  CHECK_FALSE(pin.admit("m2", {true, "home", "M2", {"M1", "M2"}, "proof"}));
  CHECK(pin.admit("m2", {true, "home", "M2", {"M1", "M2"}, "rotated"}));
}

TEST_CASE("the context of a new site knows a stranger before its first contact") {
  ClusterPin pin;
  pin.proof = "paris";
  pin.unasked = {"a"};
  const BoardIdentity berlin{true, "berlin", "B", {"B"}, "berlin"};
  CHECK(pin.is_foreign(berlin));
  CHECK_FALSE(pin.admit("a", berlin));
  CHECK(pin.refusal("a", berlin) == "is in another cluster");
  CHECK_FALSE(pin.admit("a", {false, "berlin", "W", {"B"}}));
  CHECK_FALSE(pin.knows_host_key("a"));
  CHECK(pin.admit("a", {true, "paris", "P", {"P"}, "paris"}));
  CHECK(pin.knows_host_key("a"));
}

}  // namespace es::client
