// The code that is specific to each write method: its conversion to a scheduler request, its
// response, and its name in error messages.
#ifndef BLIXARD_RPC_SERVICE_CHANGE_REQUESTS_H_
#define BLIXARD_RPC_SERVICE_CHANGE_REQUESTS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/client/placement_methods.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/proto/server_messages.pb.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::rpc {

// A committed write whose outcome is kOk or kNoFit.
struct AppliedWrite {
  const scheduler::Request& request;
  const scheduler::Outcome& outcome;
  absl::string_view results;  // the bytes after the outcome, e.g. BatchResults
};

// Convert makes `request` point into `message` and `body`, which must be empty. It returns
// kInvalidArgument for an invalid body; scheduler::ValidateRequest checks the other fields.
//
// FillResponse returns kOk, or a code from `write.results` with which the call fails instead.
#define BLIXARD_DECLARE_WRITE(name)                                         \
  absl::Status Convert(const v1::name##Request& message, std::string& body, \
                       scheduler::Request& request);                        \
  scheduler::OutcomeCode FillResponse(const AppliedWrite& write, v1::name##Response& response);
BLIXARD_UNARY_WRITES(BLIXARD_DECLARE_WRITE)
BLIXARD_DECLARE_WRITE(PlaceVms)
#undef BLIXARD_DECLARE_WRITE
absl::Status Convert(const server::CreateVmRequest& message, std::string& body,
                     scheduler::Request& request);
scheduler::OutcomeCode FillResponse(const AppliedWrite& write, server::CreateVmResponse& response);

// How error messages refer to an operation.
struct OpWording {
  absl::string_view action;  // e.g. "register node"
  absl::string_view object;  // the kind of object that Request::name names
};
OpWording WordingOf(scheduler::CommandOp op);

// With every reason.
void FillIn(const scheduler::NodeReasons& reasons, v1::NoFit* message);
v1::VmOutcome ToVmOutcome(scheduler::OutcomeCode code);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_CHANGE_REQUESTS_H_
