// Reads a replica's applied changes as messages of the API, for watches and callbacks.
#ifndef BLIXARD_RPC_SERVICE_CHANGE_MESSAGES_H_
#define BLIXARD_RPC_SERVICE_CHANGE_MESSAGES_H_

#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "raft/core/types.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

struct ChangesRead {
  raft::LogIndex through{};  // the next call continues after this entry
  raft::LogIndex applied{};
};

// Keeps the submessages of a response that is reused, which Clear would free. Not thread-safe.
class SpareChangeParts {
 public:
  void ClearAndKeepParts(v1::WatchResponse& response);

  // An empty message, which the caller owns.
  template <class Part>
  Part* Take();

 private:
  template <class Part>
  using List = std::vector<std::unique_ptr<Part>>;
  template <class Part>
  void Keep(Part* part);

  std::tuple<List<v1::Resources>, List<v1::VmStatus>, List<v1::NodeStatus>,
             List<v1::Change::OperationStatus>>
      lists_;
};

// Adds about 1,000 changes at most, of whole entries after `after`, that match the filters of
// `watch`. Its tenant must be a TenantKey. Returns nullopt if some are no longer known.
std::optional<ChangesRead> ReadChanges(const scheduler::PlacementStateMachine& state,
                                       const v1::WatchRequest& watch, raft::LogIndex after,
                                       v1::WatchResponse& response, SpareChangeParts& spares);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_CHANGE_MESSAGES_H_
