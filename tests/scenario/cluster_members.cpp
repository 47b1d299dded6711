// How boards join the cluster of a scenario, and how they send messages that they should not send.

#include "tests/scenario/cluster_scenario.h"

namespace es::scenario {

namespace {

Result<NodeRole> parse_role(const std::string& text) {
  NodeRole role{};
  if (!from_string(text, role)) return invalid("'" + text + "' is neither worker nor manager");
  return role;
}

// The sender claims that it is the leader of that term.
template <class Claim>
Result<node::Body> take_claim(Line& line, const sim::Board& from) {
  ES_TRY(const auto term, line.option("term"));
  if (!term) return invalid("a message about a leader needs term=");
  ES_TRY(const uint64_t number, parse_number(*term));
  return node::Body(Claim{number, {from.id(), 0, from.address()}});
}

Result<node::Body> take_register(Line& line, const sim::Board& from) {
  wire::Register request{from.description(), from.address()};
  request.feature_level = kFeatureLevel;
  ES_TRY(const auto hostname, line.option("hostname"));
  if (hostname) request.description.hostname = *hostname;
  return node::Body(std::move(request));
}

Result<node::Body> take_body(Line& line, const sim::Board& from) {
  ES_TRY(const auto type, line.option("type"));
  if (type == "leader_hello") return take_claim<node::LeaderHello>(line, from);
  if (type == "not_leader") return take_claim<node::NotLeader>(line, from);
  if (type == "register") return take_register(line, from);
  if (type == "removed") return node::Body(node::Removed{});
  if (type == "certificate_request") return node::Body(wire::CertificateRequest{"request"});
  return invalid(
      "'type=" + type.value_or("") +
      "' is none of leader_hello, not_leader, register, removed and certificate_request");
}

}  // namespace

// The token that was kept with that name, else the present one of the role.
Result<std::string> ClusterScenario::take_token(Line& line, NodeRole role) {
  ES_TRY(const auto name, line.option("token"));
  if (!name) return world_.join_secret(role);
  const auto known = tokens_.find(*name);
  if (known == tokens_.end()) return invalid("no token was kept as '" + *name + "'");
  return known->second;
}

Status ClusterScenario::join_token(Line& line) {
  ES_TRY(const std::string word, line.word("worker or manager"));
  ES_TRY(const NodeRole role, parse_role(word));
  ES_TRY(const auto name, line.option("as"));
  const auto flag = line.optional_word();
  if (flag && *flag != "rotate") return invalid("'" + *flag + "' is not 'rotate'");
  if (!flag) {
    ES_CHECK(line.finish());
  } else {
    JoinSecrets fresh;
    (role == NodeRole::kManager ? fresh.manager : fresh.worker) = world_.draw_secret();
    ES_CHECK(submit_command(line, [&]() -> Result<orchestrator::Command> {
      ES_TRY(const state::Tables* known, world_.tables());
      return orchestrator::Command(orchestrator::UpdateCluster{known->cluster()->meta.version,
                                                               known->cluster()->spec, fresh});
    }));
  }
  if (name) {
    ES_TRY(tokens_[*name], world_.join_secret(role));
  }
  return {};
}

Status ClusterScenario::join(Line& line) {
  ES_TRY(const std::string name, line.word("a board"));
  ES_TRY(const auto role_text, line.option("role"));
  ES_TRY(const NodeRole role, parse_role(role_text.value_or("worker")));
  ES_TRY(const std::string secret, take_token(line, role));
  ES_TRY(const bool refusal, take_refusal(line));
  ES_TRY(const auto suffix, line.option("suffix"));
  ES_CHECK(line.finish());
  ES_TRY(sim::Board * board, world_.board(name));
  board->set_needs_own_name(suffix == "no");
  return check_join_outcome(refusal, world_.join(name, secret));
}

Status ClusterScenario::rename_board(Line& line) {
  ES_TRY(const std::string name, line.word("a board"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const std::string hostname, line.word("a host name"));
  board->set_hostname(hostname);
  return line.finish();
}

Status ClusterScenario::unfence_board(Line& line) {
  ES_TRY(const std::string name, line.word("a board"));
  ES_TRY(sim::Board * board, world_.board(name));
  if (!board->is_up()) return invalid("the daemon of " + name + " does not run");
  board->unfence();
  return line.finish();
}

// Only a manager's rejection counts as a refusal; other errors fail the line.
Status ClusterScenario::check_join_outcome(bool refusal, const Status& outcome) {
  const bool is_reply = outcome.ok() || outcome.error().code == Errc::kUnauthorized;
  return is_reply ? check_outcome(refusal, outcome) : outcome;
}

Status ClusterScenario::message(Line& line) {
  ES_TRY(const auto to_name, line.option("to"));
  ES_TRY(const auto from_name, line.option("from"));
  if (!to_name || !from_name) return invalid("'message' needs to= and from=");
  ES_TRY(sim::Board * to, world_.board(*to_name));
  ES_TRY(sim::Board * from, world_.board(*from_name));
  ES_TRY(const PeerIdentity certificate, world_.first_certificate(*from));
  ES_TRY(node::Body body, take_body(line, *from));
  ES_TRY(const auto times, line.option("times"));
  ES_TRY(const uint64_t count, parse_number(times.value_or("1")));
  ES_CHECK(line.finish());
  // Use the node's own incarnation, not that of a copied card.
  ES_TRY(const state::Tables* known, world_.tables());
  const auto row = known->node(from->id());
  const uint64_t incarnation = row ? row->incarnation : 0;
  if (auto* request = std::get_if<wire::Register>(&body)) request->incarnation = incarnation;
  for (uint64_t i = 0; i < count; ++i)
    to->handle(node::PeerMessage{certificate, from->address(), {body, incarnation}});
  return {};
}

}  // namespace es::scenario
