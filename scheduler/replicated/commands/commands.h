// The table of commands. Each is defined in the file of its name, or with the other commands that
// update the same kind of object.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_COMMANDS_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_COMMANDS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "scheduler/replicated/commands/command_context.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {

namespace commands {

// A command that does not return kOk has changed nothing.
using Run = OutcomeCode(const CommandContext& context);

Run AddNode, UpdateNode, RemoveNode, CreateVm, PlaceVms, UpdateVm, DeleteVm, SetGroup, SetQuota;
Run PatchNode, PatchVm, PatchTenant, CreateGroup, DeleteGroup, PatchGroup;

struct Row {
  RequestOp op;
  Run* run;
  uint32_t level = 2;      // the feature level that its records need
  size_t extra_bytes = 0;  // that its decision may take from the state, beyond the request's size
};

inline constexpr std::array kTable = {
    Row{.op = RequestOp::kRegisterNode, .run = AddNode},
    Row{.op = RequestOp::kAddNode, .run = AddNode},
    Row{.op = RequestOp::kUpdateNode, .run = UpdateNode, .extra_bytes = kMaxSpecBytes},
    Row{.op = RequestOp::kRemoveNode, .run = RemoveNode},
    Row{.op = RequestOp::kCreateVm, .run = CreateVm},
    Row{.op = RequestOp::kPlaceVms, .run = PlaceVms},
    Row{.op = RequestOp::kChangeVm, .run = UpdateVm},
    Row{.op = RequestOp::kDeleteVm, .run = DeleteVm},
    Row{.op = RequestOp::kRemoveVm, .run = DeleteVm},
    Row{.op = RequestOp::kSetGroup, .run = SetGroup},
    Row{.op = RequestOp::kSetQuota, .run = SetQuota},
    Row{.op = RequestOp::kPatchNode, .run = PatchNode, .level = 3, .extra_bytes = kMaxSpecBytes},
    Row{.op = RequestOp::kPatchVm, .run = PatchVm, .level = 3, .extra_bytes = 2 * kMaxSpecBytes},
    Row{.op = RequestOp::kPatchTenant,
        .run = PatchTenant,
        .level = 3,
        .extra_bytes = kMaxSpecBytes},
    Row{.op = RequestOp::kCreateGroup, .run = CreateGroup, .level = 3},
    Row{.op = RequestOp::kDeleteGroup, .run = DeleteGroup, .level = 3},
    Row{.op = RequestOp::kPatchGroup, .run = PatchGroup, .level = 3, .extra_bytes = kMaxSpecBytes},
    // lifecycle::Controllers runs this one.
    Row{.op = RequestOp::kLifecycle,
        .run = nullptr,
        .level = kLifecycleLevel,
        .extra_bytes = kMaxLifecycleDecisionBytes},
};

// Returns null if the op is unknown at this feature level.
inline const Row* Find(RequestOp op, uint32_t level) {
  const Row* row = std::ranges::find(kTable, op, &Row::op);
  return row != kTable.end() && row->level <= level ? row : nullptr;
}

}  // namespace commands

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_COMMANDS_H_
