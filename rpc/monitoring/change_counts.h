// What became of the changes that clients asked a replica for, counted.
#ifndef BLIXARD_RPC_MONITORING_CHANGE_COUNTS_H_
#define BLIXARD_RPC_MONITORING_CHANGE_COUNTS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::rpc {

enum class ChangeKind : uint8_t { kPlaceVm, kOther };

// Why a change never came into the log, or nobody knows whether it did.
enum class ChangeRefusal : uint8_t {
  kBadInput,
  kNotLeader,    // another replica leads, or none
  kOverloaded,   // a queue, a pool or the disk had no room
  kStopped,      // the replica ends
  kUnknown,      // the leadership was lost meanwhile
  kClientLimit,  // the client had its share (client_limits.h)
};
inline constexpr std::array<absl::string_view, 6> kChangeRefusalNames = {
    "bad_input", "not_leader", "overloaded", "stopped", "unknown", "client_limit"};

// Thread-safe, without locks.
class ChangeCounts {
 public:
  // `outcome` are the bytes that the state machine said of `request`. Each VM of a batch counts.
  void CountOutcome(const scheduler::Request& request, absl::string_view outcome);
  void CountRefusal(ChangeRefusal refusal) {
    refusals_[static_cast<size_t>(refusal)].fetch_add(1, std::memory_order_relaxed);
  }

  uint64_t Of(ChangeKind kind, scheduler::OutcomeCode code) const {
    return outcomes_[Place(kind, code)].load(std::memory_order_relaxed);
  }
  uint64_t Of(ChangeRefusal refusal) const {
    return refusals_[static_cast<size_t>(refusal)].load(std::memory_order_relaxed);
  }

 private:
  static constexpr size_t kCodes = static_cast<size_t>(scheduler::kLastOutcomeCode) + 1;
  static size_t Place(ChangeKind kind, scheduler::OutcomeCode code);
  void Add(ChangeKind kind, scheduler::OutcomeCode code) {
    outcomes_[Place(kind, code)].fetch_add(1, std::memory_order_relaxed);
  }

  std::array<std::atomic<uint64_t>, 2 * kCodes> outcomes_{};
  std::array<std::atomic<uint64_t>, kChangeRefusalNames.size()> refusals_{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_CHANGE_COUNTS_H_
