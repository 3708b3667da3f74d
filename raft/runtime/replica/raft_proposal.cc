#include "raft/runtime/raft_proposal.h"

#include <array>
#include <bit>
#include <cstddef>
#include <mutex>
#include <string>
#include <utility>

#include "raft/runtime/replica/proposal_share.h"

namespace blixard::raft {

namespace {

// Few requests are large: tens of thousands of proposals do not keep the room of one each.
constexpr size_t kKeptBytes = 4096;

constexpr size_t kLargeRequestBytes = size_t{32} << 10;
constexpr size_t kMaxSpareLargeRequests = 128;

// The buffers of kLargeRequestBytes that no proposal holds. Thread-safe.
class LargeRequests {
 public:
  static LargeRequests& Shared() {
    static auto& shared = *new LargeRequests;
    return shared;
  }

  void Take(std::string& request) {
    std::unique_lock lock(mutex_);
    if (count_ > 0) return request.swap(spares_[--count_]);
    lock.unlock();
    request.reserve(kLargeRequestBytes);
  }

  // Leaves another buffer in `request`, unless enough are spare.
  void Keep(std::string& request) {
    const std::lock_guard lock(mutex_);
    if (count_ < spares_.size()) request.swap(spares_[count_++]);
  }

 private:
  std::mutex mutex_;
  // Those from `count_` on are the small buffers that Take got in exchange.
  std::array<std::string, kMaxSpareLargeRequests> spares_;
  size_t count_ = 0;
};

void Empty(std::string& bytes) {
  // Assigning an empty string would keep the capacity.
  if (bytes.capacity() > kKeptBytes) std::string().swap(bytes);
  bytes.clear();
}

memory::ObjectPool<RaftProposal>& ProposalPool() {
  // Never destroyed: proposals may be answered while static objects of other files are torn down.
  static auto& pool = *new memory::ObjectPool<RaftProposal>(
      kProposalBudget.pool, proposal_pool_size.Finalize(/*min_size=*/1024));
  return pool;
}

}  // namespace

void RaftProposal::ReserveRequest(size_t bytes) {
  if (bytes > kLargeRequestBytes) return request.reserve(bytes);
  if (bytes > kKeptBytes) return LargeRequests::Shared().Take(request);
  if (bytes <= request.capacity()) return;
  std::string().swap(request);
  request.reserve(std::bit_ceil(bytes));  // doubling the old capacity could exceed kKeptBytes
}

void RaftProposal::Reset() {
  if (request.capacity() == kLargeRequestBytes) {
    request.clear();
    LargeRequests::Shared().Keep(request);
  }
  Empty(request);
  Empty(outcome);
  queued_ns = 0;
  listener = nullptr;
  if (!reason.ok()) reason = absl::OkStatus();
  origin = {};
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

absl::Status SetProposalPoolSize(size_t proposals) { return proposal_pool_size.Set(proposals); }

absl::Status SetProposalPoolMinSize(size_t proposals) {
  absl::Status status = proposal_pool_size.SetMinimum(proposals);
  if (status.ok()) ProposalPool().Warm();
  return status;
}

memory::Pooled<RaftProposal> AcquireRaftProposal() { return ProposalPool().Acquire(); }

}  // namespace blixard::raft
