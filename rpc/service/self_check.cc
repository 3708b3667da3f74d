#include "rpc/service/self_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace blixard::rpc {

void SelfCheck::Poll(raft::ReplicaId leader, Clock::time_point now) {
  watchdog_.Advance(kPollInterval);
  // Without a leader, a read would be refused and delay the first one that can succeed.
  const bool has_leader = leader != raft::kNoReplica;
  const FreshnessProbe::Freshness freshness =
      has_leader ? probe_.Poll(now) : FreshnessProbe::Freshness();
  const std::lock_guard lock(mutex_);
  read_at_ = std::max(read_at_, freshness.confirmed_at);
  leader_since_ = has_leader ? std::min(leader_since_, now) : Clock::time_point::max();
}

void SelfCheck::ObservePeers(const raft::NodeStatus& node, Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  peers_observed_at_ = now;
  if (std::exchange(term_, node.term) != node.term) awaited_.clear();
  std::erase_if(awaited_, [&](const auto& entry) {
    return !std::ranges::contains(node.peers, entry.first, &raft::PeerStatus::id);
  });
  for (const raft::PeerStatus& peer : node.peers) {
    Awaited& awaited = awaited_[peer.id];
    if (peer.match >= awaited.index) awaited = {.index = node.last_index, .since = now};
  }
}

void SelfCheck::ObserveFiles(FileErrors errors) {
  const std::lock_guard lock(mutex_);
  file_errors_ = std::move(errors);
}

void SelfCheck::ObserveCertificates(std::vector<CertificateExpiry> certificates) {
  const std::lock_guard lock(mutex_);
  certificates_ = std::move(certificates);
}

void SelfCheck::BeginStop() {
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
}

SelfCheckResults SelfCheck::Results(Clock::time_point now) const {
  SelfCheckResults results = {.stall = watchdog_.FindStall()};
  if (options_.audit_log != nullptr) {
    results.audit = options_.audit_log->Check();
    results.dropped_audit_records = options_.audit_log->dropped();
  }
  const std::lock_guard lock(mutex_);
  if (is_stopping_) {
    results.read = absl::UnavailableError("the replica is shutting down");
    results.is_cut_off = true;
  } else if (read_at_ < now - options_.timeout) {
    results.read = absl::UnavailableError(
        absl::StrCat("no linearizable read has succeeded in the last ",
                     absl::FormatDuration(absl::FromChrono(options_.timeout))));
    results.is_cut_off = leader_since_ < now - options_.timeout;
  }
  for (const auto& [peer, awaited] : awaited_) {
    if (peers_observed_at_ - awaited.since >= options_.timeout) results.lagging.insert(peer);
  }
  for (const auto& [path, error] : file_errors_) {
    results.reload_errors.push_back(absl::StrCat(path, " is not in force: ", error));
  }
  results.certificates = certificates_;
  return results;
}

}  // namespace blixard::rpc
