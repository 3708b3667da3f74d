#include "scheduler/replicated/lifecycle/planning/move_groups.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "scheduler/operations/relocation.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/editor/holds.h"
#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/replicated/store/lifecycle_booking.h"

namespace blixard::scheduler::lifecycle {
namespace {

// A custom filter can change its mind without any event. Each retry is a log entry.
constexpr uint64_t kFilterRetrySeconds = 10;

bool FitsHeldRoom(const Editor& editor, RequestBuilder& requests, std::vector<VmToMove> vms) {
  bool is_outranked = false;
  for (VmToMove& each : vms) {
    const std::optional<Claim> claim = requests.Without(kHeldRoomRule, each.vm.claim);
    is_outranked |= claim.has_value();
    each.vm.claim = claim.value_or(each.vm.claim);
  }
  return is_outranked && !PlanRelocation(editor.state().engine(), vms).blocked;
}

// A guest that was shrunk moves with the size that it runs with, so it is booked as such first.
Claim BookRunningSize(const Editor& editor, Transaction& transaction, const PlacedVmRecord& guest,
                      const DecodedVm& spec) {
  const Claim claim = transaction.Resolve(spec.For(guest.record.tenant(), guest.vm.until)).value();
  for (const uint64_t id : IdsOf(editor.index().shrinks_by_vm, guest.id())) {
    ReleaseHold(editor.table().hold(id), editor.state().specs(), transaction);
    transaction.Release(ClaimOf(editor, guest), guest.vm.holding());
    transaction.Allocate(claim, guest.vm.holding());
  }
  return claim;
}

}  // namespace

std::vector<Member> FindClosure(const Editor& editor, const PlacedVmRecord& guest, size_t limit) {
  const GroupTable& groups = editor.state().ledger().groups();
  std::vector<Member> closure = {{.guest = guest}};
  std::set<uint64_t> seen = {guest.id()};
  const auto claim_of = [&](const Member& member) { return ClaimOf(editor, member.guest); };
  ExpandClosure(groups, closure, limit, claim_of, [&](GroupTable::GroupId group) {
    editor.agenda().WaitFor(GroupTopic(groups.name(group)));
    for (PlacedVmRecord& member : ListMembers(editor, group)) {
      if (seen.insert(member.id()).second) closure.push_back({.guest = std::move(member)});
    }
  });
  return closure;
}

std::optional<Blocker> CheckOnlyCopy(const Editor& editor, const PlacedVmRecord& guest) {
  const NodeId stray = FindStrayCopy(editor.table(), guest.id());
  if (stray == kNoNode && !editor.table().is_restoring()) return std::nullopt;
  editor.agenda().WaitFor(kUnknownGuestTopic);
  if (editor.table().is_restoring())
    return BlockedBy(guest.record, "not all nodes have reported or been fenced since the restore");
  return BlockedBy(guest.record, editor.Describe(stray), " runs a copy without an assignment");
}

std::optional<Blocker> CheckStoppable(const Editor& editor, const PlacedVmRecord& guest) {
  const stored::VmRecord& record = guest.record;
  if (IsUnconfirmed(record)) return BlockedBy(record, kUnconfirmedBlocker);
  if (IsAtRest(record)) return std::nullopt;
  if (IsBlocked(record)) return BlockedBy(record, ExplainBlock(record));
  if (!HasAgent(editor.table().node(guest.vm.node))) return std::nullopt;
  const HostNeeds needs = NeedsToRestart(record);
  if (needs.template_name.empty())
    return BlockedBy(record, "it has no template, so its node's agent cannot stop and start it");
  const std::string lack = FindLack(editor.table(), guest.vm.node, needs);
  if (lack.empty()) return std::nullopt;
  return BlockedBy(record, "it could not start again, because ", editor.Describe(guest.vm.node),
                   " ", lack);
}

MoveGroup NoNodeFits(const Editor& editor, const PlacedVmRecord& guest, const BlockedVm& blocked) {
  const std::string why = ExplainMisfit(editor, blocked, guest.ref());
  return {.blocker = WithCause({Cause::kNoFit, blocked.misfit},
                               BlockedBy(guest.record, "no other node fits: ", why)),
          .misfit = blocked.misfit};
}

MoveGroup PlanMoveGroup(const Editor& editor, const MoveRules& rules, std::vector<Member> members,
                        const std::vector<uint64_t>* excluded) {
  std::vector<DecodedVm> specs;
  std::vector<VmToMove> move_group;
  const bool has_running =
      std::ranges::any_of(members, [](const Member& each) { return ShouldRun(each.guest.record); });
  RequestBuilder requests(
      editor, {.move = rules, .failed_rows = excluded, .moves_running_vm = has_running});
  Transaction transaction(editor.state().engine().journal);
  for (const auto& [guest, target] : members) {
    std::optional<Blocker> blocker = FindMoveBlocker(editor.state(), guest.ref(), rules);
    if (!blocker && rules.Restarts(guest.record)) blocker = CheckStoppable(editor, guest);
    if (blocker) return {.blocker = std::move(blocker)};
    const DecodedVm& spec = specs.emplace_back(RunningSizeOf(editor, guest), guest.vm.needs);
    const Claim claim = requests.Build(transaction.arena(),
                                       BookRunningSize(editor, transaction, guest, spec), guest);
    move_group.push_back(
        {.vm = {.id = move_group.size(), .claim = claim, .holding = guest.vm.holding()},
         .target = target});
  }
  const Relocation relocation = PlanRelocation(editor.state().engine(), move_group);
  if (relocation.blocked) {
    const auto& [guest, target] = members[relocation.blocked->vm];
    const BlockedVm& blocked = *relocation.blocked;
    if (FitsHeldRoom(editor, requests, move_group)) {
      const Tier tier = TierOf(rules.reason, has_running);
      Blocker blocker = AwaitHeldRoom(editor, tier, guest.record);
      blocker.is_blocked = IsHeldForBlockedDrains(editor, tier);
      return {.blocker = std::move(blocker), .misfit = blocked.misfit, .rules = rules};
    }
    if (target.node == kNoNode) {
      MoveGroup none = NoNodeFits(editor, guest, blocked);
      none.rules = rules;
      return none;
    }
    return {.blocker = BlockedBy(guest.record, editor.Describe(target.node), " does not fit: ",
                                 ExplainMisfit(editor, blocked, guest.ref(), target.node)),
            .misfit = blocked.misfit};
  }
  for (const Move& move : relocation.moves) members[move.vm].target = move.to;
  return {.members = std::move(members), .rules = rules};
}

MoveGroup PlanMove(const Editor& editor, const MoveRules& rules, const PlacedVmRecord& guest,
                   NodeId target, const std::vector<uint64_t>* excluded) {
  MoveGroup alone =
      PlanMoveGroup(editor, rules, {{.guest = guest, .target = {.node = target}}}, excluded);
  if (!alone.misfit) return alone;
  std::vector<Member> closure = FindClosure(editor, guest, kMaxMoveGroupVms);
  if (closure.size() == 1) return alone;
  closure[0].target.node = target;
  const bool shares_node = std::ranges::all_of(
      closure, [&](const Member& each) { return each.guest.vm.node == guest.vm.node; });
  MoveGroup all =
      closure.size() <= kMaxMoveGroupVms
          ? PlanMoveGroup(editor, rules, std::move(closure), excluded)
          : MoveGroup{.blocker = BlockedBy(guest.record, "affinity ties it to more than ",
                                           kMaxMoveGroupVms, " VMs, which cannot move at once")};
  if (all.blocker && !alone.blocker->is_blocked) return alone;
  // The VM need not take the others along, so its own obstacle is the easier one to remove.
  if (all.blocker && all.blocker->cause.kind == Cause::kNoFit && !shares_node)
    all.blocker->cause = alone.blocker->cause;
  if (all.blocker && !all.misfit) all.misfit = alone.misfit;  // capacity might let it move alone
  return all;
}

bool UsesLastResort(const Editor& editor, const MoveGroup& move_group) {
  return std::ranges::any_of(move_group.members, [&](const Member& each) {
    return IsLastResort(editor.table(), each.target.node,
                        each.guest.record.options().template_name());
  });
}

// Halving the list needs only a few plans, and still lets the failed nodes take turns.
MoveGroup PlanAvoidingFailures(const Editor& editor, const MoveRules& rules,
                               const PlacedVmRecord& guest) {
  for (auto avoided = absl::MakeConstSpan(guest.record.failed_nodes()); !avoided.empty();
       avoided = avoided.last(avoided.size() / 2)) {
    std::vector<uint64_t> excluded;
    for (const uint32_t node : avoided) Exclude(excluded, Fleet::RowOf(NodeId{node}));
    MoveGroup move_group = PlanMove(editor, rules, guest, kNoNode, &excluded);
    if (!move_group.blocker && !UsesLastResort(editor, move_group)) return move_group;
  }
  return PlanMove(editor, rules, guest, kNoNode);
}

void RememberFailure(NodeId node, google::protobuf::RepeatedField<uint32_t>& nodes) {
  nodes.erase(std::remove(nodes.begin(), nodes.end(), static_cast<uint32_t>(node)), nodes.end());
  if (nodes.size() >= int{kMaxFailedNodes}) nodes.erase(nodes.begin());
  nodes.Add(static_cast<uint32_t>(node));
}

void WaitForNode(const Editor& editor, const PlacedVmRecord& guest, const MoveGroup& move_group,
                 Preempts preempts) {
  if (!move_group.misfit) return;
  Agenda& agenda = editor.agenda();
  const bool has_lasting_cause =
      move_group.blocker && move_group.blocker->is_blocked && !editor.state().has_plugins();
  if (*move_group.misfit == Misfit::kFilter && !has_lasting_cause)
    agenda.WaitUntil(editor.now() + kFilterRetrySeconds);
  const DecodedVm spec(RunningSizeOf(editor, guest), guest.vm.needs);
  std::string needs;
  EncodeNeedsOf(spec.config(), needs);
  const Amounts size = AmountsOf(editor.fleet().Count(spec.config().spec));
  const HostNeeds host = NeedsOf(editor.table(), guest.ref());
  Shape shape = {.topic = absl::HashOf(
                     needs, size.of, guest.record.tenant(), preempts,
                     guest.record.options().priority(), host.template_name, host.capabilities,
                     guest.record.cpu(), guest.record.options().eviction(), guest.record.observed(),
                     ShouldRun(guest.record), HasAgent(editor.table().node(guest.vm.node)),
                     move_group.rules.reason, move_group.rules.restarts_on),
                 .size = size,
                 .may_preempt = preempts == Preempts::kYes};
  if (editor.state().has_plugins()) shape.topic = absl::HashOf(shape.topic, guest.id());
  // What group rules allow depends on where the VM is, and on the VMs that move with it.
  if (!GroupNamesOf(guest.vm).empty()) {
    shape.topic = absl::HashOf(shape.topic, guest.vm.node);
    agenda.WaitFor(kAnyNodeTopic);
  }
  for (const std::string& group : GroupNamesOf(guest.vm)) agenda.WaitFor(GroupTopic(group));
  // The VMs tied to it may lack capacity for a smaller size, on another node.
  if (!FindTyingGroups(editor.state().ledger().groups(), ClaimOf(editor, guest)).empty()) {
    shape.topic = absl::HashOf(shape.topic, guest.id());
    shape.size = {};
  }
  agenda.WaitFor(shape);
  editor.controller_state().OnUnmetDemand(shape.size);
}

}  // namespace blixard::scheduler::lifecycle
