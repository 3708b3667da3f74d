// What applying a command gave; travels from the state machine to the client that asked.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_OUTCOME_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_OUTCOME_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <ostream>
#include <type_traits>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/types.h"

namespace blixard::scheduler {

enum class OutcomeCode : uint8_t {
  kOk = 1,
  kNoFit = 2,          // a create found no node; no_fit says why
  kAlreadyExists = 3,  // another node or VM has the name
  kNotFound = 4,       // no node or VM has the name
  kNodeNotEmpty = 5,   // VMs are placed on the node, or belong to the group
  kConflict = 6,       // the decision did not hold when it was applied; nothing changed, ask again
                       // with a new request id
  kInvalid = 7,        // the request could not be decoded; nothing was recorded
  kLimitReached = 8,   // the cluster holds as many nodes or VMs as it may (ClusterLimits)
  // Refused because of its id, from feature level 1 on; nothing was done and nothing recorded.
  kBusy = 9,         // nothing changed or is remembered, so the same request may be retried
  kIdReused = 10,    // the id stands for another request; an EarlierRequest follows the outcome
  kIdAnswered = 11,  // its client said that it had the answer and would not ask again
  // Of requests with a body.
  kQuota = 12,       // the tenant may not have that much
  kNoGroup = 13,     // no group has the name
  kUnsuitable = 14,  // the change does not go with what is on the node; nothing changed
  // From feature level 3 on.
  kStaleVersion = 15,  // the precondition of a patch failed
  kBadArgument = 16,   // the request is invalid for the current state, e.g. a patch's result
  // From feature level 5 on.
  kPluginFailed = 17,  // a filter or score of the embedding program; nothing changed
  kNoPool = 18,        // no pool has the name
  // From feature level 6 on.
  kProtected = 19,  // the request would delete a protected VM
};
inline constexpr OutcomeCode kLastOutcomeCode = OutcomeCode::kProtected;
absl::string_view OutcomeCodeName(OutcomeCode code);
OutcomeCode CodeOf(const absl::Status& status);

// Why a batch ended early. Refusals of single VMs are not remembered, so this keeps a retry from
// reporting them as not fitting. It is stored in place of a node ID.
enum class BatchStop : uint32_t {
  kNone = 0,
  kDeferred = UINT32_MAX,    // it exhausted its work budget
  kGaveUp = UINT32_MAX - 1,  // the search could not rule out a placement of the gang
};

// Stored in place of a node ID; see Outcome::first_vm.
inline constexpr NodeId kPlacedAtOnce{UINT32_MAX};

// Why no node took a VM.
// Each node is counted once, under the first resource it lacks: the three lacks add up to `nodes`.
struct NoFit {
  uint32_t nodes = 0;  // nodes looked at
  uint32_t lack_vcpu = 0;
  uint32_t lack_memory = 0;
  uint32_t lack_disk = 0;

  friend bool operator==(const NoFit&, const NoFit&) = default;
};

struct Outcome {
  OutcomeCode code = OutcomeCode::kInvalid;
  // kOk: the node registered, removed, or that the VM is or was on, as users know it (ShownNode).
  NodeId node_id = kNoNode;
  VmId vm_id = kNoVm;  // kOk of a create or delete
  NoFit no_fit{};      // kNoFit

  // These results share the stored fields above. Of RequestOp::kPlaceVms:
  BatchStop batch_stop() const { return static_cast<BatchStop>(node_id); }
  // Of RequestOp::kLifecycle: the ID of its operation or incarnation, or 0.
  uint64_t created_id() const { return first_vm() == kNoVm ? static_cast<uint64_t>(vm_id) : 0; }
  // From level 8, of a submission that needed no operation: its VMs have consecutive IDs from this.
  VmId first_vm() const { return node_id == kPlacedAtOnce ? vm_id : kNoVm; }
  // Of its kNoFit and of any kUnsuitable, except in a retry: a new request may succeed after this
  // time. 0: the cause lasts.
  uint32_t retry_seconds() const { return static_cast<uint32_t>(node_id); }

  friend bool operator==(const Outcome&, const Outcome&) = default;
};
static_assert(std::is_trivially_copyable_v<Outcome>);
std::ostream& operator<<(std::ostream& out, const Outcome& outcome);

// In a response, details may follow the encoded outcome: BatchResults after kOk and kNoFit (without
// VMs unless it is a batch), the earlier request after kIdReused, and otherwise an error message.
inline constexpr size_t kMaxMessageBytes = 400;

// Little-endian: code, node_id, vm_id, the four counts.
inline constexpr size_t kOutcomeBytes = 1 + 4 + 8 + 4 * 4;

std::array<char, kOutcomeBytes> EncodeOutcome(const Outcome& outcome);

// kInvalidArgument for a length or code that EncodeOutcome would not have written. What follows
// kIdReused (request_record.h) is left alone.
absl::StatusOr<Outcome> DecodeOutcome(absl::string_view bytes);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_OUTCOME_H_
