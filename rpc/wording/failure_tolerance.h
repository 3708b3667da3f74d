// How many voters can fail without stopping writes.
#ifndef BLIXARD_RPC_WORDING_FAILURE_TOLERANCE_H_
#define BLIXARD_RPC_WORDING_FAILURE_TOLERANCE_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

namespace blixard::rpc {

// Pairs of replica IDs. Raft needs both directions, so the order within a pair does not matter.
using BrokenLinks = std::set<std::pair<uint64_t, uint64_t>>;

// Returns the largest number of `working` voters whose failure always leaves one that reaches a
// quorum, and so can lead.
uint32_t ComputeFailureTolerance(const std::set<uint64_t>& working, size_t quorum,
                                 const BrokenLinks& broken);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_FAILURE_TOLERANCE_H_
