// Whether a replica serves, and why not.
#ifndef BLIXARD_RPC_MONITORING_HEALTH_H_
#define BLIXARD_RPC_MONITORING_HEALTH_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "raft/runtime/replica_status.h"
#include "rpc/net/certificates.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// OK, or the reason in words.
struct Health {
  absl::Status runs;    // its disk and state are sound, and it is not stalled
  absl::Status reads;   // a linearizable read has also just succeeded
  absl::Status writes;  // it also leads, its disk has room, and no upgrade waits
};

// What a replica has measured beyond its Raft status (rpc/service/self_check.h).
struct SelfCheckResults {
  absl::Status read = {};   // OK if a linearizable read has just succeeded
  bool is_cut_off = false;  // `read` keeps failing under a known leader, or for a shutdown
  std::string stall = {};   // of a controller thread
  std::set<raft::ReplicaId> lagging =
      {};  // on a leader: peers that do not acknowledge entries in time
  std::vector<std::string> reload_errors = {};  // one per credential file that is not in force
  absl::Status audit = {};
  uint64_t dropped_audit_records = 0;
  std::vector<CertificateExpiry> certificates = {};  // in use, the earliest first
};

// `read` is SelfCheckResults::read.
Health HealthOf(const raft::ReplicaStatus& status, const absl::Status& read,
                const scheduler::StateSummary& state);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_HEALTH_H_
