#include "old_decisions.h"

#include <optional>

#include "absl/status/status.h"
#include "scheduler/core/codec.h"

namespace {

using blixard::scheduler::Scheduler;

// A decision is any number of changes, each a kind and an encoded value, and then the response.
enum OldKind : char { kResponse = 1, kNode, kGroup, kVm, kRemoval, kMove, kConfirmation, kAbort };

absl::Status ApplyNode(absl::string_view& in, Scheduler& scheduler) {
  blixard::scheduler::NodeSpec node;
  if (absl::Status read = Decode(in, node); !read.ok()) return read;
  const absl::Status added = scheduler.AddNode(node).status();
  return absl::IsAlreadyExists(added) ? absl::OkStatus() : added;  // a retry
}

absl::Status ApplyGroup(absl::string_view& in, Scheduler& scheduler) {
  blixard::scheduler::GroupSpec group;
  absl::Status status = Decode(in, group);
  if (status.ok()) status = scheduler.DefineGroup(group.name, group.rules);
  return absl::IsAlreadyExists(status) ? scheduler.SetGroupRules(group.name, group.rules) : status;
}

absl::Status ApplyVm(char kind, absl::string_view& in, Scheduler& scheduler) {
  Scheduler::VmRecord record;
  if (absl::Status read = Decode(in, record); !read.ok()) return read;
  const auto old = scheduler.FindById(record.request.id);
  if (kind == kConfirmation || kind == kAbort) {
    const auto move = old ? scheduler.FindMove(*old) : std::nullopt;
    if (!move) return absl::DataLossError("the decision ends a move that has not begun");
    return kind == kAbort ? scheduler.AbortMove(*move) : scheduler.ConfirmMove(*move).status();
  }
  if (old) scheduler.Remove(*old);
  return kind == kRemoval ? absl::OkStatus() : scheduler.Restore(record).status();
}

}  // namespace

absl::StatusOr<absl::string_view> ApplyOldDecision(absl::string_view decision, Scheduler& scheduler,
                                                   Scheduler::OnVm on_vm) {
  Scheduler::Recording recording(scheduler);
  while (!decision.empty() && decision[0] >= kResponse && decision[0] <= kAbort) {
    const char kind = decision[0];
    decision.remove_prefix(1);
    if (kind == kResponse) {
      recording.Commit(on_vm);
      return decision;
    }
    const absl::Status status = kind == kNode    ? ApplyNode(decision, scheduler)
                                : kind == kGroup ? ApplyGroup(decision, scheduler)
                                                 : ApplyVm(kind, decision, scheduler);
    if (!status.ok()) return status;
  }
  return absl::DataLossError("unknown decision");
}
