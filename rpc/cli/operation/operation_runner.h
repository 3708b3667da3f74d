// Sends the requests of operations.proto, follows their operations and prints the results.
#ifndef BLIXARD_RPC_CLI_OPERATION_OPERATION_RUNNER_H_
#define BLIXARD_RPC_CLI_OPERATION_OPERATION_RUNNER_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/command_context.h"
#include "rpc/client/operations_client.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

// A command must not outlive the flags that were added to it.
struct RunFlags {
  // When following an unfinished operation ends.
  enum class Until {
    kStarted,
    kHandedOver,  // it is blocked, which is an error, or it waits for a node's owner
    kStalled,     // the same, but both are errors
    kFinished,
  };

  bool dry_run = false;
  bool no_wait = false;
  bool auto_confirm = false;
  uint32_t max_seconds = 0;

  void AddDryRun(CLI::App& command);
  void AddWaiting(CLI::App& command);
  void AddAll(CLI::App& command);  // both, and --no-wait
};

// The Operations service, over the client of a command.
struct OperationCalls {
  template <class Request>
  absl::StatusOr<OperationsClient::ResponseTo<Request>> Ask(Request request) const {
    const absl::StatusOr<PlacementClient*> client = context.ClientFor(request);
    if (!client.ok()) return client.status();
    return OperationsClient(**client).Ask(std::move(request));
  }

  // All pages of a listing.
  template <class Request>
  auto List(Request request) const {
    return AskForAll(*this, std::move(request));
  }

  absl::Status AwaitFeatureLevel() const {
    v1::GetFeatureLevelRequest request;
    const absl::StatusOr<PlacementClient*> client = context.ClientFor(request);
    return client.ok() ? OperationsClient(**client).AwaitFeatureLevel() : client.status();
  }

  const CommandContext& context;
};

// Confirms that the owner has carried out `step`.
absl::Status ConfirmStep(const CommandContext& context, const v1::Step& step, bool dry_run);

// Polls the operation of `response`, shows its progress on stderr, and leaves its last state and
// open steps there. Returns the command's result. `tenant` limits the reads to that tenant.
absl::Status FollowOperation(const CommandContext& context, const RunFlags& flags,
                             RunFlags::Until until, v1::OperationResponse& response,
                             const std::string& tenant = "");

// The text form of a response. `done` describes a write that has neither steps nor an operation.
void PrintResult(const RunFlags& flags, const std::string& done,
                 const v1::OperationResponse& response);

// Follows the operation of a write, if any, and prints the result.
absl::Status FinishWrite(const CommandContext& context, const RunFlags& flags,
                         RunFlags::Until until, const std::string& done,
                         absl::StatusOr<v1::OperationResponse> response);

template <class Request>
absl::Status RunWrite(const CommandContext& context, const RunFlags& flags, Request request,
                      const std::string& done, RunFlags::Until until = RunFlags::Until::kStarted) {
  request.set_dry_run(flags.dry_run);
  return FinishWrite(context, flags, until, done, OperationCalls{context}.Ask(std::move(request)));
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_OPERATION_OPERATION_RUNNER_H_
