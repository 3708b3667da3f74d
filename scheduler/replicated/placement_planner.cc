#include "scheduler/replicated/placement_planner.h"

#include <glog/logging.h>

#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "scheduler/replicated/judge.h"
#include "scheduler/replicated/request.h"

namespace blixard::scheduler {
namespace {

// The two enumerations agree where both have a value.
CommandOp CommandOpOf(RequestOp op) { return static_cast<CommandOp>(op); }
static_assert(static_cast<int>(RequestOp::kRegisterNode) ==
              static_cast<int>(CommandOp::kRegisterNode));
static_assert(static_cast<int>(RequestOp::kRemoveNode) == static_cast<int>(CommandOp::kRemoveNode));
static_assert(static_cast<int>(RequestOp::kCreateVm) == static_cast<int>(CommandOp::kCreateVm));
static_assert(static_cast<int>(RequestOp::kDeleteVm) == static_cast<int>(CommandOp::kDeleteVm));
static_assert(static_cast<int>(RequestOp::kAddNode) == static_cast<int>(CommandOp::kAddNode));
static_assert(static_cast<int>(RequestOp::kSetQuota) == static_cast<int>(CommandOp::kSetQuota));

// Below feature level 1 there are members who were made for entries of this size.
constexpr size_t kOldEntryBytes = size_t{64} << 10;

}  // namespace

PlacementPlanner::PlacementPlanner(const PlacementStateMachine& applied, PlannerOptions options)
    : max_remembered_(options.max_remembered),
      budget_(options.clock, options.time_limit),
      clock_(std::move(options.clock)),
      planned_(applied, std::move(options.scores)) {}

void PlacementPlanner::BeginTerm(raft::Term term) {
  CHECK_GT(term, raft::Term{});
  planned_.CopyApplied();
  term_ = term;
}

void PlacementPlanner::EndTerm() {
  planned_.Clear();
  budget_.Resume();
  clock_.Stop();
  term_ = raft::Term{};
}

std::optional<raft::LogTime> PlacementPlanner::TimeOfEntry() {
  if (!planned_.raised()) return std::nullopt;
  if (!clock_.runs()) clock_.Start(planned_.time());
  planned_.AdvanceTo(clock_.Now());
  return planned_.time();
}

size_t PlacementPlanner::Plan(raft::LogIndex index, absl::Span<const absl::string_view> requests,
                              memory::Buffer& payload) {
  CHECK_GT(term_, raft::Term{}) << "entry " << index << " planned outside of a term";
  CHECK(!requests.empty());
  budget_.BeginEntry();
  planned_.BeginEntry(index);
  CommandWriter writer(payload, TimeOfEntry());
  size_t taken = 0;
  for (absl::string_view request : requests) {
    if (taken > 0 && !budget_.AdmitsRequest()) break;
    Command command = Decide(request);
    if (!writer.Fits(command)) break;
    if (taken > 0 && !planned_.raised() && payload.size() >= kOldEntryBytes) break;
    Execute(command, planned_, scratch_);
    if (command.op == CommandOp::kPlaceVms) command.decisions = planned_.decisions();
    scratch_.details.clear();
    writer.Append(command);
    ++taken;
  }
  CHECK_GT(taken, 0u) << "no request fits a payload of " << payload.capacity() << " bytes";
  return taken;
}

Command PlacementPlanner::Decide(absl::string_view bytes) {
  const absl::StatusOr<Request> request = DecodeRequest(bytes);
  if (!request.ok()) return {.op = CommandOp::kInvalid};
  Command command = {.op = CommandOpOf(request->op),
                     .request_id = request->id,
                     .name = request->name,
                     .resources = request->resources,
                     .tenant = request->tenant,
                     .body = request->body};
  if (HasBody(command.op) && !planned_.raised()) return {.op = CommandOp::kInvalid};
  if (planned_.raised()) command.terms = request->terms;
  if (planned_.raised() && !planned_.HasRoom(max_remembered_) && !planned_.Recall(command)) {
    return {.op = CommandOp::kRefused};
  }
  if (command.op == CommandOp::kPlaceVms) {
    if (!scratch_.batch.Open(command.body)) return {.op = CommandOp::kInvalid};
    planned_.BeginBatch(scratch_.batch.size(), &budget_);
    command.decisions = planned_.decisions();
  }
  if (command.op == CommandOp::kCreateVm) ChooseNode(command);
  return command;
}

void PlacementPlanner::ChooseNode(Command& command) {
  const VmSpec vm = {.resources = command.resources};
  const absl::StatusOr<Scheduler::Choice> choice = planned_.Choose({.vm = vm});
  CHECK(choice.ok()) << choice.status();
  command.node = choice->node;
  if (choice->node != kNoNode) {
    command.registration = planned_.ledger().fleet().registration(choice->node);
    return;
  }
  command.no_fit = ToNoFit({.nodes = choice->refusal.nodes, .reasons = choice->refusal.reasons});
}

}  // namespace blixard::scheduler
