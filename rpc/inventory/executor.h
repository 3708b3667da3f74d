// Sends the requests of a plan and reports what happened.
#ifndef BLIXARD_RPC_INVENTORY_EXECUTOR_H_
#define BLIXARD_RPC_INVENTORY_EXECUTOR_H_

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "rpc/client/placement_client.h"
#include "rpc/inventory/plan/plan.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc::inventory {

struct ExecuteOptions {
  bool dry_run = false;
  // Called after each change, by one thread at a time.
  std::function<void(size_t done, size_t total)> on_progress{};
  std::function<std::string(const v1::NoFit&)> describe_no_fit{};
  // If set, supplies the requests of each change, by its position. Called concurrently.
  std::function<std::vector<Request>(size_t)> requests_of{};
};

// A failed change does not stop the others, unless the cluster has stopped responding. The counts
// in the report cover only changes that succeeded, at least apart from a new size.
v1::ImportReport Execute(const Plan& plan, PlacementClient& client, const ExecuteOptions& options);

// The two halves of Execute. There is one result per change.
std::vector<absl::Status> SendChanges(const Plan& plan, PlacementClient& client,
                                      const ExecuteOptions& options);
void AddToReport(const Change& change, const absl::Status& result, v1::ImportReport& report);
void AddToReport(const Warnings& warnings, v1::ImportReport& report);

// Calls `work` for 0 to `count` - 1: in order, or concurrently if the whole job has many `calls`.
void RunCalls(size_t count, size_t calls, absl::FunctionRef<void(size_t)> work);

inline bool IsUnreachable(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}
absl::Status NotSentError();

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_EXECUTOR_H_
