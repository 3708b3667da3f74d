#include "raft/runtime/raft_proposal.h"

#include <cstddef>
#include <string>
#include <utility>

namespace blixard::raft {

namespace {

// Few requests are large: tens of thousands of proposals do not keep the room of one each.
constexpr size_t kKeptBytes = 4096;

void Empty(std::string& bytes) {
  // Assigning an empty string would keep the capacity.
  if (bytes.capacity() > kKeptBytes) std::string().swap(bytes);
  bytes.clear();
}

}  // namespace

void RaftProposal::Reset() {
  Empty(request);
  Empty(outcome);
  queued_ns = 0;
  listener = nullptr;
  GiveBackShare();
}

bool RaftProposal::TakeFrom(ProposalShare& from) {
  if (!from.Take()) return false;
  share = &from;
  return true;
}

void RaftProposal::GiveBackShare() {
  if (share != nullptr) std::exchange(share, nullptr)->GiveBack();
}

memory::Pooled<RaftProposal> AcquireRaftProposal() {
  // Never destroyed: proposals may be answered while static objects of other files are torn down.
  static auto& pool = *new memory::ObjectPool<RaftProposal>(
      kProposalBudget.pool, kProposalBudget.Configure({.min_size = 1024}));
  return pool.Acquire();
}

}  // namespace blixard::raft
