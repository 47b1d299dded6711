#include "core/membership/lease_keeper.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

namespace es::membership {
namespace {

constexpr DhcpLease kOldLease{7, 24, 1};

enum class LanEvent {
  kCarrier,
  kNoCarrier,
  kSameLease,
  kOtherLease,
  kStatic,
  kFlush,  // the link loses all addresses
  kRestart,
  kHolder,
  kLowerProbe,
  kHigherProbe,
  kClient,
  kNoClient,
};

void apply_lan_event(LanEvent event, Instant now, LinkAddresses& link, LeaseKeeper& keeper) {
  using enum LanEvent;
  if (event == kCarrier || event == kNoCarrier) link.has_carrier = event == kCarrier;
  if (event == kClient || event == kNoClient) link.has_dhcp_client = event == kClient;
  if (event == kSameLease) link = {.has_carrier = true, .lease = kOldLease};
  if (event == kOtherLease) link.lease = {8, 24, 1};
  if (event == kStatic) link.static_ip = 9;
  if (event == kFlush) link = {.has_carrier = true};
  if (event == kRestart) keeper = LeaseKeeper(keeper.last_lease());
  if (event == kHolder) keeper.on_other_holder(now);
  if (event == kLowerProbe) keeper.on_other_probe(now, 1, 2);
  if (event == kHigherProbe) keeper.on_other_probe(now, 3, 2);
}

// Boots with a carrier and without an address. Returns the actions until `end_s`: a "?" for
// each probe, "+ADDRESS@SECOND" and "-@SECOND".
std::string keeper_actions(const std::map<int, LanEvent>& events_by_second, int end_s = 50) {
  using enum LeaseKeeper::Action;
  LeaseKeeper keeper(kOldLease);
  LinkAddresses link{.has_carrier = true};
  std::string actions;
  for (int tenths = 0; tenths < end_s * 10; ++tenths) {
    const Instant now = Instant() + milliseconds(100) * tenths;
    const bool has_event = tenths % 10 == 0 && events_by_second.contains(tenths / 10);
    if (has_event) apply_lan_event(events_by_second.at(tenths / 10), now, link, keeper);
    if (tenths != 0 && !has_event && now < keeper.deadline()) continue;
    const auto action = keeper.step(now, link);
    REQUIRE(keeper.deadline().ns > now.ns);
    if (action == kProbe) actions += "?";
    if (action != kAssign && action != kRemove) continue;
    link.has_kept_address = action == kAssign;
    actions += action == kAssign ? "+" + std::to_string(keeper.last_lease()->ip) : "-";
    actions += "@" + std::to_string(tenths / 10);
  }
  return actions;
}

TEST_CASE("a link keeps its last leased address") {
  using enum LanEvent;
  const struct {
    const char* name;
    std::map<int, LanEvent> events;
    std::string actions;
  } cases[] = {
      {"no server", {}, "???+7@11???????"},
      {"a lease in time", {{9, kSameLease}}, ""},
      {"a lease during the probes", {{11, kSameLease}}, "???"},
      {"the same lease later", {{15, kSameLease}}, "???+7@11-@15"},
      {"another lease, which ends", {{15, kOtherLease}, {35, kFlush}}, "???+7@11-@15???+8@46"},
      {"a static address is not kept", {{15, kStatic}, {20, kFlush}}, "???+7@11-@15"},
      {"the time counts from the carrier", {{5, kNoCarrier}, {35, kCarrier}}, "???+7@46"},
      {"the cable is pulled", {{15, kNoCarrier}}, "???+7@11-@15"},
      {"a holder answers", {{11, kHolder}}, "??????+7@42?"},
      {"a holder comes later", {{15, kHolder}}, "???+7@11-@15???+7@46"},
      {"a copy goes first", {{11, kLowerProbe}}, "??????+7@42?"},
      {"a copy goes second", {{11, kHigherProbe}}, "???+7@11???????"},
      {"a copy comes late", {{15, kLowerProbe}}, "???+7@11???????"},
      {"the daemon restarts", {{13, kRestart}, {15, kOtherLease}}, "???+7@11?-@15"},
      {"another program removes it", {{15, kFlush}}, "???+7@11???+7@26????"},
  };
  for (const auto& one : cases) {
    CAPTURE(one.name);
    CHECK(keeper_actions(one.events) == one.actions);
  }
}

TEST_CASE("no address is assigned while the DHCP client pauses") {
  using enum LanEvent;
  const auto changes = [](const std::map<int, LanEvent>& events) {
    std::string actions = keeper_actions(events, 700);
    std::erase(actions, '?');
    return actions;
  };
  CHECK(changes({{0, kNoClient}}) == "+7@11");  // it has never asked
  CHECK(changes({{5, kNoClient}}) == "+7@361");
  CHECK(changes({{20, kNoClient}}) == "+7@11");
  CHECK(changes({{180, kFlush}, {181, kNoClient}, {485, kClient}}) == "+7@11+7@491");
}

TEST_CASE("a lease whose route is not there yet changes nothing that is stored") {
  LeaseKeeper keeper(kOldLease);
  keeper.step({}, {.has_carrier = true, .lease = DhcpLease{7, 24, 0}});
  CHECK((keeper.last_lease() == kOldLease));
  CHECK((keeper.deadline() == kNever));
}

}  // namespace
}  // namespace es::membership
