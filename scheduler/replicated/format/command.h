// A request as the deduplication table sees it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_COMMAND_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_COMMAND_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "raft/core/types.h"
#include "raft/runtime/repeat_terms.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/state_digest.h"

namespace blixard::scheduler {

using CommandOp = RequestOp;

// The state after the entry at `index`, in short.
struct Checkpoint {
  raft::LogIndex index{};
  StateDigest digest{};

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

struct Command {
  CommandOp op = CommandOp::kInvalid;
  RequestId request_id{};
  raft::RepeatTerms terms{};  // of the request's client
  absl::string_view name{};   // of the node or VM; not owned
  Resources resources{};      // capacity of the node, or what the VM wants
  // As in the request; not owned.
  absl::string_view tenant{};
  absl::string_view body{};
  uint64_t fingerprint = 0;  // if not 0, the result of FingerprintOf

  friend bool operator==(const Command&, const Command&) = default;
};

inline Command ToCommand(const Request& request) {
  return {.op = request.op,
          .request_id = request.id,
          .terms = request.terms,
          .name = request.name,
          .resources = request.resources,
          .tenant = request.tenant,
          .body = request.body};
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_COMMAND_H_
