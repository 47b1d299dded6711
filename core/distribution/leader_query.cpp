#include "core/distribution/leader_query.h"

namespace es::distribution {

void LeaderQuery::send(Context& context, wire::ImageSearch search) {
  leader_ = context.view.leader().value_or(NodeId());
  deadline_ = context.view.now() + kTimeout;
  search.request = request_ = context.prng.next();
  if (!leader_.empty()) context.outgoing.push_back({leader_, {}, std::move(search)});
}

bool LeaderQuery::take_reply(NodeId from, const wire::ImageOffers& reply) {
  if (!is_open() || from != leader_ || reply.request != request_) return false;
  close();
  return true;
}

bool LeaderQuery::take_failure(const View& view) {
  if (!is_open() || (view.leader() == leader_ && view.now() < deadline_)) return false;
  close();
  return true;
}

void LeaderQuery::peer_lost(NodeId node) {
  if (node == leader_) leader_ = {};
}

}  // namespace es::distribution
