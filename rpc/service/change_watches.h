// The calls of Watch: each is told the changes of this replica's state as they are applied.
#ifndef BLIXARD_RPC_SERVICE_CHANGE_WATCHES_H_
#define BLIXARD_RPC_SERVICE_CHANGE_WATCHES_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <mutex>
#include <semaphore>
#include <set>
#include <thread>

#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/handler.h"
#include "rpc/service/freshness_probe.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

inline constexpr size_t kMaxWatches = 1024;  // beyond, they are refused with RESOURCE_EXHAUSTED
// The shares of callers with the role tenant. The rest is kept for viewers and operators.
inline constexpr size_t kMaxWatchesPerTenant = 128;
inline constexpr size_t kMaxWatchesOfTenants = 896;

// Thread-safe. One thread looks for all; a client that reads slowly is told later, and keeps
// nobody.
class ChangeWatches : public scheduler::AppliedListener {
 public:
  // `state` outlives it. Watches end with UNAVAILABLE when `read` has not succeeded for
  // `cut_off_timeout`.
  ChangeWatches(const scheduler::PlacementStateMachine& state, FreshnessProbe::Read read,
                std::chrono::nanoseconds cut_off_timeout);
  ~ChangeWatches() override;  // after Stop, once gRPC has ended every call

  StreamHandler* Start(ServerStream& stream, const v1::WatchRequest& request);

  // Ends every watch with UNAVAILABLE: clients go on elsewhere. Nothing is applied any more.
  void Stop();

  void OnApplied() override;

 private:
  class Watch;

  grpc::Status CheckShare(absl::string_view tenant) const;
  void Run();
  void Wake();

  const scheduler::PlacementStateMachine& state_;
  FreshnessProbe probe_;
  std::atomic<bool> is_watched_{false};
  std::atomic<bool> is_woken_{false};
  std::binary_semaphore woken_{0};
  std::mutex mutex_;
  std::set<Watch*> watches_;  // guarded by mutex_
  bool stops_ = false;        // guarded by mutex_
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_CHANGE_WATCHES_H_
