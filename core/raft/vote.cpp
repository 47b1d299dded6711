// Requests for votes, and their replies. Raft §5.2, and §5.4.1 (the election restriction).

#include "core/raft/raft.h"

namespace es::raft {

void Raft::on(const Message& message, const Vote& vote) {
  // One vote per term, for the first candidate that asks. A duplicate request gets the same reply.
  const bool can_vote =
      hard_.vote == message.from || (hard_.vote == kNoPeer && leader() == kNoPeer);
  if (!can_vote || !may_vote_for(vote.last_index, vote.last_term)) {
    return send(message.from, VoteReply{.reject = true});
  }
  set_vote(message.from);
  election_elapsed_ = 0;  // Raft §5.2: granting a vote restarts the timer
  send(message.from, VoteReply{});
}

void Raft::on(const Message& message, const VoteReply& reply) {
  const Campaigning* campaign = campaigning();
  if (campaign == nullptr || campaign->pre) return;
  count_vote(message.from, !reply.reject);
}

// Pre-vote: ask before raising the term, so that a node that was cut off does not depose a working
// leader when it returns. Thesis §9.6.
void Raft::on(const Message& message, const PreVote& vote) {
  // Whether this node would grant a real request in that term. A pre-vote is not a promise, so any
  // number of candidates may get one.
  const bool can_vote = message.term > hard_.term || hard_.vote == message.from ||
                        (hard_.vote == kNoPeer && leader() == kNoPeer);
  if (can_vote && may_vote_for(vote.last_index, vote.last_term)) {
    send_in_term(message.term, message.from, PreVoteReply{}, After::kTerm);
  } else {
    send(message.from, PreVoteReply{.reject = true});
  }
}

void Raft::on(const Message& message, const PreVoteReply& reply) {
  const Campaigning* campaign = campaigning();
  if (campaign == nullptr || !campaign->pre) return;
  // A granted reply has the term of the request. Replies to an earlier campaign do not count.
  if (!reply.reject && message.term != hard_.term + 1) return;
  count_vote(message.from, !reply.reject);
}

}  // namespace es::raft
