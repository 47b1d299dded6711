// The files that `site create` writes for the cards.

#include "doctest/doctest.h"
#include "services/client/cli/site/cards.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli::site_cards_test {
namespace {

using site::PlannedBoard;
using site::SitePlan;

SitePlan four_boards() {
  return {
      {{"a", "10.0.0.1/24"}, {"b", "10.0.0.2/24"}, {"c", "10.0.0.3/24"}, {"d", "10.0.0.4/24"}},
      3,
      "10.0.0.50/24",
      "gateway = 10.0.0.254\nwifi-ssid = Shop\nwifi-password = hush hush",
      {"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me #1"},
      "sha256:" + std::string(64, 'a'),
      "shop.bundle"};
}

TEST_CASE("each card of a site has only the secret of its role") {
  const SitePlan plan = four_boards();
  const auto secret = config::SiteSecret::generate({});
  const std::vector<std::string> texts = site::card_settings(plan, secret).value();
  const std::string manager = secret.token(NodeRole::kManager).to_string();
  const std::string tokens[] = {"", manager, manager, secret.token(NodeRole::kWorker).to_string()};
  REQUIRE(texts.size() == 4);
  for (size_t i = 0; i < texts.size(); ++i) {
    CAPTURE(i);
    config::Settings card;
    CHECK(config::apply_config(texts[i], card).empty());
    CHECK(card.join_token == tokens[i]);
    CHECK(card.site.secret == (i == 0 ? secret.to_string() : ""));
    CHECK(card.site.bundle == (i == 0 ? "shop.bundle" : ""));
    CHECK(card.hostname == plan.boards[i].name);
    CHECK(card.board.address == plan.boards[i].address);
    CHECK(card.board.wifi_password == "hush hush");
    CHECK(card.board.ssh_keys == plan.ssh_keys);
    CHECK(card.bundle_keys == std::vector{plan.bundle_key});
  }
}

TEST_CASE("a site that could not work is refused") {
  const struct {
    const char* reason;
    void (*change)(SitePlan&);
  } cases[] = {
      {"a is used twice", [](SitePlan& plan) { plan.boards[3].name = "a"; }},
      {"10.0.0.1 is used twice", [](SitePlan& plan) { plan.boards[3].address = "10.0.0.1/16"; }},
      {"10.0.0.2 is used twice", [](SitePlan& plan) { plan.floating_address = "10.0.0.2/24"; }},
      {"no board is in the network", [](SitePlan& plan) { plan.floating_address = "10.1.0.9/24"; }},
      {"fewer boards than managers", [](SitePlan& plan) { plan.manager_count = 5; }},
      {"at most 64", [](SitePlan& plan) { plan.boards.resize(65); }},
      {"nobody could log in", [](SitePlan& plan) { plan.ssh_keys.clear(); }},
      {"are for all cards", [](SitePlan& plan) { plan.shared_settings = "hostname = x"; }},
      {"are for all cards", [](SitePlan& plan) { plan.shared_settings = "first-board = yes"; }},
      {"line 2: unknown key", [](SitePlan& plan) { plan.shared_settings = "\nwifi = x"; }},
      {"for d: gateway has no effect", [](SitePlan& plan) { plan.boards[3].address.clear(); }},
  };
  const auto secret = config::SiteSecret::generate({});
  for (const auto& one : cases) {
    CAPTURE(one.reason);
    SitePlan plan = four_boards();
    one.change(plan);
    const auto texts = site::card_settings(plan, secret);
    REQUIRE(!texts.ok());
    CHECK(texts.error().message.find(one.reason) != std::string::npos);
  }
}

TEST_CASE("the boards of a site, and their URLs") {
  CHECK(PlannedBoard::parse("pi-1").value().url() == "ssh://root@pi-1.local");
  CHECK(PlannedBoard::parse("pi-1=10.0.0.2/24").value().url() == "ssh://root@10.0.0.2");
  for (const char* text : {"", "Pi", "a.b", "../a", "a b", "a=", "a=10.0.0.2", "a=10.0.0.2/24\n"}) {
    CAPTURE(text);
    CHECK(!PlannedBoard::parse(text).ok());
  }
}

}  // namespace
}  // namespace es::client::cli::site_cards_test
