// Where the sizes of raft's pools come from: the limits of everything that may hold an object at
// once, added up.
#ifndef BLIXARD_RAFT_RUNTIME_POOL_BUDGETS_H_
#define BLIXARD_RAFT_RUNTIME_POOL_BUDGETS_H_

#include <array>
#include <cstddef>

#include "memory_optimization/pool_budget.h"

namespace blixard::raft {

// Defaults of ReplicaConfig.
inline constexpr size_t kMaxQueuedProposals = 16'384;
inline constexpr size_t kMaxQueuedReads = 16'384;
inline constexpr size_t kMaxQueuedMessages = 4'096;
// Entries of one replica that are proposed and not yet applied; beyond, planning waits.
inline constexpr size_t kMaxProposalBatches = 4'096;

// The last limit of each is held by the pool alone: what would exceed it finds the pool exhausted.
inline constexpr std::array kProposalLimits = {
    memory::PoolLimit{.holder = "waiting in the inbox", .objects = kMaxQueuedProposals},
    memory::PoolLimit{.holder = "taken from it, not planned yet", .objects = kMaxQueuedProposals},
    memory::PoolLimit{.holder = "in entries not applied yet", .objects = 32'768}};
inline constexpr std::array kMessageLimits = {
    memory::PoolLimit{.holder = "waiting in the inbox", .objects = kMaxQueuedMessages},
    memory::PoolLimit{.holder = "taken from it for one round", .objects = kMaxQueuedMessages},
    // These are never sent again, so there is room for all proposals of one peer's pool.
    memory::PoolLimit{.holder = "forwarded proposals and outcomes", .objects = 65'536},
    memory::PoolLimit{.holder = "being decoded, or of other replicas in the process",
                      .objects = 8'192}};
inline constexpr std::array kBatchLimits = {
    memory::PoolLimit{.holder = "proposed and not applied", .objects = kMaxProposalBatches}};

inline constexpr memory::PoolBudget kProposalBudget = {.pool = "raft_proposal",
                                                       .limits = kProposalLimits};
inline constexpr memory::PoolBudget kMessageBudget = {.pool = "raft_message",
                                                      .limits = kMessageLimits};
inline constexpr memory::PoolBudget kBatchBudget = {.pool = "proposal_batch",
                                                    .limits = kBatchLimits};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_POOL_BUDGETS_H_
