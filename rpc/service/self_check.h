// Measures whether a replica does its work, for probes, metrics and blixardctl cluster health.
#ifndef BLIXARD_RPC_SERVICE_SELF_CHECK_H_
#define BLIXARD_RPC_SERVICE_SELF_CHECK_H_

#include <chrono>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/watchdog.h"
#include "rpc/net/certificates.h"
#include "rpc/net/watched_file.h"
#include "rpc/service/audit_log.h"
#include "rpc/service/freshness_probe.h"

namespace blixard::rpc {

// Has no thread, and never logs or waits. Thread-safe, but only one thread calls Poll. The replica
// must stop before this object is destroyed.
class SelfCheck {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds kPollInterval{300};

  struct Options {
    Clock::duration timeout;  // for a read, and for a peer's acknowledgement
    std::chrono::milliseconds stall_timeout;
    const AuditLog* audit_log = nullptr;  // optional; outlives this object
  };

  SelfCheck(FreshnessProbe::Read read, const Options& options)
      : options_(options),
        probe_(std::move(read), options.timeout),
        watchdog_(options.stall_timeout) {}

  Watchdog& watchdog() { return watchdog_; }

  // Call it every kPollInterval.
  void Poll(raft::ReplicaId leader, Clock::time_point now);
  // Call both about once a second.
  void ObservePeers(const raft::NodeStatus& node, Clock::time_point now);
  void ObserveFiles(FileErrors errors);
  // Call it when those in use have changed.
  void ObserveCertificates(std::vector<CertificateExpiry> certificates);
  // From now on, the replica is not ready.
  void BeginStop();

  SelfCheckResults Results(Clock::time_point now = Clock::now()) const;

 private:
  // The leader's last entry at some time, which a peer has yet to acknowledge.
  struct Awaited {
    raft::LogIndex index;
    Clock::time_point since;
  };

  const Options options_;
  FreshnessProbe probe_;
  Watchdog watchdog_;

  mutable std::mutex mutex_;
  // Guarded by mutex_.
  Clock::time_point read_at_ = Clock::time_point::min();  // when the last successful read began
  Clock::time_point leader_since_ = Clock::time_point::max();
  bool is_stopping_ = false;
  raft::Term term_;
  Clock::time_point peers_observed_at_;
  std::map<raft::ReplicaId, Awaited> awaited_;
  FileErrors file_errors_;
  std::vector<CertificateExpiry> certificates_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_SELF_CHECK_H_
