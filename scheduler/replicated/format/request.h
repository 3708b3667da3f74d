// A request as rpc hands it to raft: a question, not yet a decision. The leader's planner turns it
// into a decision for the log.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_REQUEST_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/runtime/repeat_terms.h"
#include "scheduler/model/names.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {

// Names one request of one client; executed once however often it is sent (Raft paper, section
// 8).
struct RequestId {
  uint64_t client_id = 0;  // random, not 0, one for each client process
  uint64_t sequence = 0;   // counts the client's requests from 1

  friend bool operator==(const RequestId&, const RequestId&) = default;
};
std::ostream& operator<<(std::ostream& out, const RequestId& id);

enum class RequestOp : uint8_t {
  kRegisterNode = 1,
  kRemoveNode = 2,
  kCreateVm = 3,
  kDeleteVm = 4,
  // Not requests: they appear only in entries of levels 0 and 1 (legacy/command_codec.h).
  kInvalid = 5,        // stands for a request that could not be decoded
  kCompareDigest = 6,  // the leader's digest at a checkpoint; has no position and no outcome
  kRefused = 7,        // the deduplication table was full
  // What they ask for beside the name stands in `body`.
  kAddNode = 8,     // EncodeTraits
  kUpdateNode = 9,  // NodeUpdate
  kPlaceVms = 10,   // VmBatchWriter; no name
  kChangeVm = 11,   // VmUpdate
  kRemoveVm = 12,   // of a tenant; no body
  kSetGroup = 13,   // EncodeRules; none: the group goes
  kSetQuota = 14,   // EncodeQuota, of the tenant that `name` names; none: no bound
  // The bodies of these are in patches.h.
  kPatchNode = 15,
  kPatchVm = 16,
  kPatchTenant = 17,  // of the tenant that `name` names
  kCreateGroup = 18,  // this and the next two take a GroupPatch
  kDeleteGroup = 19,
  kPatchGroup = 20,
  kLifecycle = 21,  // a LifecycleRequest of lifecycle.proto
};
constexpr bool HasBody(RequestOp op) {
  return op >= RequestOp::kAddNode && op <= RequestOp::kLifecycle;
}

constexpr bool HasResources(RequestOp op) {
  return op == RequestOp::kRegisterNode || op == RequestOp::kCreateVm || op == RequestOp::kAddNode;
}

struct Request {
  RequestOp op = RequestOp::kCreateVm;
  RequestId id{};
  raft::RepeatTerms terms{};  // none: the client states no retry window
  absl::string_view name{};   // of the node or VM; not owned
  // kRegisterNode, kAddNode: capacity; kCreateVm: what the VM wants; else not used
  Resources resources{};
  absl::string_view tenant{};  // of VMs; empty: the default one; not owned
  absl::string_view body{};    // not owned
  // If not 0, replaces id.client_id, so that each tenant has its own IDs.
  uint64_t scoped_client_id = 0;
  // None, or one for each object that the request names (precondition.h); not owned.
  absl::string_view preconditions{};
  // Of a write that replaces a node's traits. Bit n: field n of NodeTraits keeps its value if it is
  // unset. Like a precondition, it is in no log entry and no fingerprint.
  uint32_t kept_traits = 0;
};

// The `tenant` of a RequestOp::kAddNode whose agent is about to join.
inline constexpr absl::string_view kRegisteredByAgent = "agent";

// What a replica takes in one request: a batch of 1,000 VMs with long names has a third of it.
inline constexpr size_t kMaxBodyBytes = size_t{240} << 10;

// kInvalidArgument naming the field as rpc/proto/placement.proto does, expectation and value.
absl::Status ValidateRequest(const Request& request);

// op, client_id, sequence, length of the name, name, for those that have them resources, and if the
// client gives terms these. With a body: op, client_id, sequence, terms, tenant (1 + n), name
// (1 + n), resources, body (4 + n). A scoped client ID follows the op and sets its top bit.
// Preconditions (4 + n) follow that and set the next bit, and kept_traits (4) the third.
// This bounds a request with none of these.
inline constexpr size_t kMaxRequestBytes = 1 + 8 + 8 + 1 + kMaxNameBytes + 3 * 4 + 2 + 8;

size_t EncodedRequestBytes(const Request& request);

// Writes EncodedRequestBytes() bytes to the front of `out` and returns how many that were. CHECKs
// that they fit and that the request is valid. Never allocates.
size_t EncodeRequest(const Request& request, absl::Span<char> out);

// The same, appended.
void EncodeRequest(const Request& request, std::string* out);

// The name in the request that comes back points into `bytes`. kInvalidArgument for anything
// EncodeRequest would not have written.
absl::StatusOr<Request> DecodeRequest(absl::string_view bytes);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_REQUEST_H_
