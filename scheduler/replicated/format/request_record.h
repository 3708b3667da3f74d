// What the placement service remembers of a request beside its id, from feature level 1 on: what it
// asked for and what came of it. Bytes: op (1), outcome code (1), for kOk node and VM id (12), for
// kNoFit its four counts (16), then the name up to the end. Of a batch of VMs the id is that of the
// first that got a place, and in place of the name stands a bit for each that did.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_REQUEST_RECORD_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_REQUEST_RECORD_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/remembered_requests.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::scheduler {

// As rpc names it to a client that used its id again.
struct EarlierRequest {
  CommandOp op = kUnknownOp;
  absl::string_view name{};  // not owned; none of a batch of VMs

  // It came below feature level 1, which kept nothing but the outcome.
  static constexpr CommandOp kUnknownOp{0};
};

struct RequestRecord {
  EarlierRequest request{};
  Outcome outcome{};
};

inline constexpr size_t kMaxRecordBytes = kOutcomeBytes + 1 + kMaxBatchVms / 8;
static_assert(kMaxBatchVms / 8 >= kMaxNameBytes);

struct RecordBytes {
  std::array<char, kMaxRecordBytes> bytes;
  size_t size = 0;
  absl::string_view view() const { return {bytes.data(), size}; }
};
bool IsValidRecord(const RequestRecord& record);
RecordBytes EncodeRecord(const RequestRecord& record);

// kDataLoss for anything that EncodeRecord would not have written.
absl::StatusOr<RequestRecord> DecodeRecord(absl::string_view bytes);

// The outcome kIdReused as a proposal gets it: EncodeOutcome's bytes, op (1), name. The second
// finds the request in them; nothing if they are another outcome.
RecordBytes EncodeReuse(const EarlierRequest& earlier);
std::optional<EarlierRequest> FindEarlierRequest(absl::string_view outcome);

// Of what the client asked for, not of the decision; never 0.
uint64_t FingerprintOf(const Command& command);

// What is remembered under the id of a request.
struct KnownRequest {
  uint64_t fingerprint = 0;  // 0: not known
  Outcome outcome{};
};
KnownRequest ReadKnown(const raft::RememberedRequests& requests, raft::RememberedRequests::Row row);

// The outcome of a command whose id is known, be it a refusal; nothing when it is to be carried
// out.
std::optional<Outcome> RecallOutcome(const Command& command,
                                     const std::optional<raft::ClientNote>& client,
                                     const std::optional<KnownRequest>& request);

raft::RequestId ToRaft(const RequestId& id);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_REQUEST_RECORD_H_
