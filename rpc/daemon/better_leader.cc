#include "rpc/daemon/better_leader.h"

#include <algorithm>

namespace blixard::rpc {
namespace {

bool IsShort(const v1::DiskStatus& disk) { return disk.free_bytes() < disk.reserve_bytes(); }

}  // namespace

bool MayLead(const v1::ReplicaStatus& leader, const v1::ReplicaStatus& replica) {
  const auto& peers = leader.peers();
  const auto peer = std::find_if(peers.begin(), peers.end(), [&](const v1::PeerProgress& one) {
    return one.replica_id() == replica.replica_id();
  });
  return peer != peers.end() && peer->is_voter() && peer->active() && !peer->lost_data() &&
         peer->state() == "replicate" && replica.failure().empty() && replica.stall().empty() &&
         replica.disk().free_bytes() / 2 >= replica.disk().reserve_bytes();
}

uint64_t FindBetterLeader(const v1::ReplicaStatus& self,
                          const std::vector<v1::ReplicaStatus>& replicas) {
  if (self.role() != v1::ROLE_LEADER || !IsShort(self.disk())) return 0;
  const v1::ReplicaStatus* best = nullptr;
  for (const v1::ReplicaStatus& replica : replicas) {
    if (!MayLead(self, replica)) continue;
    if (best == nullptr || best->disk().free_bytes() < replica.disk().free_bytes()) {
      best = &replica;
    }
  }
  return best == nullptr ? 0 : best->replica_id();
}

}  // namespace blixard::rpc
