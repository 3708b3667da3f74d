// Chooses the node for one VM.
#ifndef BLIXARD_SCHEDULER_SEARCH_SELECT_NODE_H_
#define BLIXARD_SCHEDULER_SEARCH_SELECT_NODE_H_

#include "scheduler/model/types.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// Returns the node that the VM's policy prefers, or kNoNode if and only if no node fits or a
// plug-in fails. Books nothing, but advances the engine's PolicyState within `transaction`.
NodeId SelectNode(Engine& engine, Transaction& transaction, const Claim& claim);

// Returns the NUMA cells and GPUs that the VM's policy prefers on `node`, where it must fit.
Holding SelectParts(const Engine& engine, const Claim& claim, NodeId node);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_SELECT_NODE_H_
