// blixardctl vm delete.
#include <fmt/format.h>

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm/vm_steps.h"
#include "rpc/client/preconditions.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

absl::Status ProtectedVmError(const VmFlags& flags) {
  return absl::FailedPreconditionError(
      fmt::format("cannot delete VM \"{0}\": it is protected; lift that with blixardctl vm "
                  "set {0} --protected=false",
                  VmName(flags.tenant, flags.name)));
}

// Reads the VM if anything precedes its deletion, so that all steps concern that VM.
absl::Status ConfirmDelete(const VmFlags& flags, const CommandContext& context) {
  if (!flags.confirmation.IsWanted() && !flags.submit.guest.keep_disks()) return absl::OkStatus();
  const auto found = FindVm(flags, context);
  if (!found.ok()) return found.status();
  const v1::VmStatus& status = found->vm().status();
  context.Expect(PreconditionOf(found->vm()));
  if (status.options().protected_()) return ProtectedVmError(flags);
  if (!flags.confirmation.IsWanted()) return absl::OkStatus();
  const bool may_lose_disks = !status.options().template_name().empty() &&
                              !status.guest_options().keep_disks() &&
                              !flags.submit.guest.keep_disks();
  return flags.confirmation.Ask(fmt::format(
      "VM {} of cluster {} will be deleted: {}, on node {}{}", VmName(flags.tenant, flags.name),
      context.cluster(), Describe(found->vm().resources()), found->vm().node_name(),
      may_lose_disks ? "; its template's release program, if any, destroys its disks" : ""));
}

// If this fails, the VM must not be deleted.
absl::Status KeepDisks(const VmFlags& flags, const CommandContext& context) {
  v1::SetGuestOptionsRequest request;
  request.set_tenant(flags.tenant);
  request.set_name(flags.name);
  request.mutable_guest_options()->set_keep_disks(true);
  return OperationCalls{context}.Ask(request).status();
}

// The newest deletion of a VM of this name. Its ID is 0 if there is none.
absl::StatusOr<v1::Operation> FindDeletion(const VmFlags& flags, const CommandContext& context) {
  v1::ListOperationsRequest request;
  request.set_tenant(flags.tenant);
  request.set_kind(v1::Operation::DELETE);
  request.set_include_finished(true);
  const auto listed = OperationCalls{context}.List(request);
  if (!listed.ok()) return listed.status();
  v1::Operation newest;
  for (const v1::Operation& operation : listed->operations()) {
    if (operation.subject() == flags.name) newest = operation;
  }
  return newest;
}

// A VM that no agent manages has no operation, and is gone at once.
absl::Status AwaitDeletion(const VmFlags& flags, const CommandContext& context, uint64_t after) {
  const absl::StatusOr<v1::Operation> deletion = FindDeletion(flags, context);
  if (!deletion.ok()) return deletion.status();
  if (deletion->id() <= after) {
    if (context.json()) PrintLine(ToJson(v1::DeleteVmResponse()));
    return absl::OkStatus();
  }
  v1::OperationResponse response;
  *response.mutable_operation() = *deletion;
  absl::Status status = FollowOperation(context, {.max_seconds = flags.submit.await.max_seconds},
                                        RunFlags::Until::kStalled, response,
                                        flags.tenant.empty() ? "default" : flags.tenant);
  status.Update(PrintResponse<v1::OperationResponse>(
      context, response, [](const auto& last) { PrintResult({}, "", last); }));
  return status;
}

}  // namespace

absl::Status CheckVmUnprotected(const VmFlags& flags, const CommandContext& context) {
  const auto found = FindVm(flags, context);
  if (!found.ok()) return found.status();
  return found->vm().status().options().protected_() ? ProtectedVmError(flags) : absl::OkStatus();
}

absl::Status DeleteVm(const VmFlags& flags, const CommandContext& context) {
  if (absl::Status wanted = ConfirmDelete(flags, context); !wanted.ok()) return wanted;
  const bool awaits = flags.submit.await.is_wanted;
  const absl::StatusOr<v1::Operation> earlier =
      awaits ? FindDeletion(flags, context) : v1::Operation();
  if (!earlier.ok()) return earlier.status();
  if (flags.submit.guest.keep_disks()) {
    if (absl::Status kept = KeepDisks(flags, context); !kept.ok()) return kept;
    context.precondition.mutable_guest_options()->set_keep_disks(true);
  }
  v1::DeleteVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  if (awaits && context.json()) {  // the outcome is the only document
    const absl::Status status = context.Ask(request).status();
    return status.ok() ? AwaitDeletion(flags, context, earlier->id()) : status;
  }
  const absl::Status deleted = AskAndPrint(context, request, [&](const v1::DeleteVmResponse&) {
    return fmt::format("VM {} deleted\n", VmName(flags.tenant, flags.name));
  });
  return deleted.ok() && awaits ? AwaitDeletion(flags, context, earlier->id()) : deleted;
}

}  // namespace blixard::rpc
