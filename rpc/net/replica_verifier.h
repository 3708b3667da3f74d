// Decides whether a caller is a replica, cheaply enough for every call.
#ifndef BLIXARD_RPC_NET_REPLICA_VERIFIER_H_
#define BLIXARD_RPC_NET_REPLICA_VERIFIER_H_

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/net/certificates.h"
#include "rpc/net/trust_store.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {

// Caches the results of TrustStore::VerifyReplica. A changed CA file takes effect within five
// seconds, also for open connections. Thread-safe.
class ReplicaVerifier {
 public:
  // If the file cannot be loaded now, every certificate is rejected.
  explicit ReplicaVerifier(const std::string& peer_ca_path);

  // An error says why the certificate does not identify a replica.
  absl::Status Verify(const ShownCertificate& certificate);

 private:
  const absl::StatusOr<std::unique_ptr<WatchedFile<TrustStore>>> file_;

  std::mutex mutex_;
  // Guarded by mutex_.
  std::shared_ptr<const TrustStore> store_;  // that produced results_
  std::chrono::steady_clock::time_point clear_at_;
  // By presented chain and local certificate.
  std::map<std::tuple<std::string, std::string>, absl::Status, std::less<>> results_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_REPLICA_VERIFIER_H_
