// Carries a follower's proposals to the leader, and their outcomes back
// (ReplicaConfig::forwards_proposals).
//
// A proposal is sent once, with a term and a sequence number. The leader takes only a number above
// the last one that it took from that peer in that term, so a transport that repeats or reorders
// messages cannot make it run twice. Before its first proposal of a term, a follower asks for that
// last number. An older leader does not answer, and so is never sent a note with a payload.
//
// While proposals are in flight, the follower repeats that query, and keeps waiting for those that
// the leader still holds. So a deadline detects a lost note, and never frees the slot of a proposal
// that is merely queued.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_FORWARDER_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_FORWARDER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/raw_node.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/replica/fifo.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/transport.h"

namespace blixard::raft {

// Deterministic. Not thread-safe, except that any thread may end a proposal that a peer has sent.
// Allocates only while its queues grow, and for errors.
class ProposalForwarder final : ProposalListener {
 public:
  // They share the link and the leader's inbox with acknowledgements. Further ones wait. All their
  // outcomes must fit into a link's send queue at once.
  static constexpr size_t kMaxSent = 128;
  static constexpr size_t kMaxSentBytes = size_t{2} << 20;
  static constexpr size_t kMaxOutcomeBytes = size_t{64} << 10;
  static constexpr uint64_t kPatienceElections = 10;  // in election timeouts

  // As Replica::Propose, for what a peer has sent.
  using Propose = std::function<absl::Status(memory::Pooled<RaftProposal>&)>;

  // The first three outlive it. `propose` is needed only with the option.
  ProposalForwarder(const ReplicaConfig& config, const RawNode& node, Transport& transport,
                    Propose propose);

  void Tick();
  void OnNote(const PeerNote& note);
  // Takes all of `proposals` if this replica forwards and does not lead, and otherwise none.
  void Run(std::vector<memory::Pooled<RaftProposal>>& proposals);
  // Call it at the end of each round, which also follows every apply.
  void Flush();
  // No other call may follow, but the proposals of peers may still end.
  void EndAll();

 private:
  struct Open {
    memory::Pooled<RaftProposal> proposal;
    uint64_t deadline = 0;
    uint64_t sequence = 0;  // once it is sent; 0 again when the leader has changed
  };
  // What a follower knows of its leader.
  struct Link {
    Term term;
    ReplicaId leader = kNoReplica;
    std::optional<uint64_t> first_asked_at = {};
    std::optional<uint64_t> last_asked_at = {};
    std::optional<bool> accepts = {};  // its answer
  };
  // What a leader knows of a peer, as sequence numbers. It holds those after `ended`, up to
  // `taken`.
  struct Sequences {
    uint64_t received = 0;
    uint64_t taken = 0;
    uint64_t ended = 0;
  };

  void Send(const PeerNote& note);

  // As a follower.
  uint64_t NewDeadline() const { return now_ + (kPatienceElections * config_.election_ticks); }
  void FollowLeader();
  void Ask();
  void EndOverdue();
  bool MaySend(const RaftProposal& proposal) const;
  void SendWaiting();
  void RefuseWaiting(const char* reason);
  void OnSequence(const PeerNote& note);
  void OnEnd(const PeerNote& note);

  // As the leader.
  void OnQuery(const PeerNote& note);
  void OnProposal(const PeerNote& note);
  absl::Status Take(const PeerNote& note, const RaftProposal::Origin& origin);
  void OnProposalEnd(const RaftProposal& proposal, ProposalEnd end) override;
  void Answer(const RaftProposal::Origin& origin, ProposalEnd end, absl::StatusCode code,
              absl::string_view text);

  const ReplicaConfig& config_;
  const RawNode& node_;
  Transport& transport_;
  const Propose propose_;
  std::atomic<GroupIdentity> identity_ = kNoIdentity;  // the node's origin, for other threads
  std::atomic<bool> needs_flush_ = false;
  std::atomic<bool> has_ended_ = false;
  uint64_t now_ = 0;  // in ticks

  Link link_;
  uint64_t sequence_ = 0;
  uint64_t next_token_;  // random, so that no answer to an earlier process matches
  Fifo<Open> waiting_;
  std::vector<Open> sent_;  // in order
  size_t sent_bytes_ = 0;

  Term led_term_;           // the latest in which a peer has asked this replica as its leader
  std::mutex peers_mutex_;  // guards `ended`, and changes of the map against other threads
  std::map<ReplicaId, Sequences> peers_;  // of that term
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_FORWARDER_H_
