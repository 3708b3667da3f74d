#include "scheduler/replicated/lifecycle/attempt.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "scheduler/model/policies.h"
#include "scheduler/planners/explain.h"
#include "scheduler/planners/gang.h"
#include "scheduler/replicated/commands/group_binding.h"
#include "scheduler/replicated/lifecycle/holds.h"
#include "scheduler/replicated/lifecycle/progress.h"
#include "scheduler/replicated/lifecycle/reservation_loan.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

Attempt ExplainNoFit(Engine& engine, const VmToPlace& vm, Misfit on_its_node) {
  const Refusal refusal = CountReasons(engine, vm.claim, Nearest::kSkip);
  const auto count = [&](Misfit reason) { return refusal.reasons[static_cast<size_t>(reason)]; };
  const uint32_t excluded = count(Misfit::kCordoned) + count(Misfit::kLabels) +
                            count(Misfit::kTaint) + count(Misfit::kReserved);
  WakeOn wake_on = excluded == refusal.nodes ? WakeOn::kConfiguration : WakeOn::kCapacity;
  if (count(Misfit::kGroup) + count(Misfit::kFilter) > 0) wake_on = WakeOn::kAnyChange;
  const bool has_node = vm.node != kNoNode;
  return {
      .result = Refuse(OutcomeCode::kNoFit, has_node ? "its node does not fit: " : "no node fits: ",
                       DescribeMisfit(has_node ? on_its_node : MostCommonReason(refusal))),
      .wake_on = wake_on};
}

Attempt Explain(Engine& engine, const VmToPlace& vm, const Decision& decision) {
  if (decision.verdict == Decision::Verdict::kOverQuota) {
    const absl::Status excess =
        ExcessStatus(engine.ledger.tenants().at(vm.claim.tenant).name, decision.excess);
    return {.result = Refuse(OutcomeCode::kQuota, excess.message()), .wake_on = WakeOn::kQuota};
  }
  if (decision.verdict == Decision::Verdict::kUnsuitable) {
    return {.result = Refuse(OutcomeCode::kUnsuitable,
                             "the node lacks the VM's NUMA cells, GPUs or extended resources")};
  }
  return ExplainNoFit(engine, vm, decision.misfit);
}

struct Booking {
  Attempt attempt{};
  std::vector<VmPlacement> placements{};

  void Add(const VmToPlace& vm, const Holding& holding) {
    placements.push_back({.node = holding.node,
                          .resources = vm.claim.demand.resources,
                          .until = vm.claim.until,
                          .devices = holding.devices,
                          .cells = holding.cells});
  }
};

Booking BookInOrder(Engine& engine, absl::Span<const VmToPlace> vms,
                    absl::Span<const NewVm> names) {
  Transaction transaction(engine.journal);
  Booking booking;
  for (size_t i = 0; i < vms.size(); ++i) {
    const Decision decision = PlanPlacement(engine, transaction, vms[i]);
    if (!decision.is_placed()) {
      Attempt attempt = Explain(engine, vms[i], decision);
      attempt.vm = std::string(names[i].name);
      return {.attempt = attempt};
    }
    booking.Add(vms[i], decision.holding);
  }
  transaction.Commit();
  return booking;
}

Booking Book(const Editor& editor, const stored::Submission& request,
             absl::Span<const NodeId> nodes) {
  Engine& engine = editor.state().engine();
  ResolvedGang gang(editor, request);
  if (!gang.status().ok()) return {.attempt = {.result = gang.status()}};
  std::vector<VmToPlace>& vms = gang.vms();
  if (editor.state().vm_count() + vms.size() > editor.state().limits().max_vms) {
    return {.attempt = {.result = Refuse(OutcomeCode::kLimitReached,
                                         "the cluster has reached its VM limit"),
                        .wake_on = WakeOn::kAnyChange}};
  }
  for (size_t i = 0; i < nodes.size(); ++i) vms[i].node = nodes[i];
  Booking booking = BookInOrder(engine, vms, ReadBatch(request.batch()));
  if (booking.attempt.result.code == OutcomeCode::kNoFit && vms.size() > 1) {
    const GangPlan plan =
        PlanGang(engine, gang.transaction(), vms, vms.size(), editor.context().is_cancelled);
    if (plan.end == GangPlan::End::kGaveUp)
      booking.attempt.result.message += " (the search for another arrangement gave up)";
    if (plan.end != GangPlan::End::kPlaced) return booking;
    booking = {};
    for (size_t i = 0; i < vms.size(); ++i) booking.Add(vms[i], plan.decisions[i].holding);
  }
  gang.transaction().Commit();
  return booking;
}

void AddGuest(Editor& editor, const stored::Submission& request, const NewVm& vm,
              VmPlacement placement) {
  placement.id = VmId{request.vm()};
  Guest guest = editor.AddVm(request.tenant(), vm, placement);
  if (request.vm() != 0)
    editor.Erase(RecordKind::kHold, FindTermination(editor, guest.id(), placement.node));
  *guest.record.mutable_options() = request.options();
  guest.record.set_stopped(request.stopped());
  guest.record.set_generation(request.generation());
  Reassign(vm.runs && !request.stopped() ? Presently::kRunning : Presently::kDown, guest.record);
  editor.Put(guest);
}

}  // namespace

ResolvedGang::ResolvedGang(const Editor& editor, const stored::Submission& request)
    : transaction_(editor.state().engine().journal) {
  for (const NewVm& vm : ReadBatch(request.batch())) {
    if (status_.ok()) status_ = Add(editor, request.tenant(), vm);
  }
}

Result ResolvedGang::Add(const Editor& editor, absl::string_view tenant, const NewVm& vm) {
  const NodeId node = editor.fleet().Find(vm.node);
  if (node == kNoNode && !vm.node.empty())
    return Refuse(OutcomeCode::kNotFound, "node \"", vm.node, "\" not found");
  const DecodedVm& spec =
      specs_.emplace_back(editor.state().specs().Decode(vm.resources, vm.needs).value());
  if (node == kNoNode && spec.config().spec.policy == kManualPolicy) {
    return Refuse(OutcomeCode::kBadArgument, "VM \"", vm.name,
                  "\" has the manual policy but no node");
  }
  const absl::StatusOr<Claim> claim = transaction_.Resolve(
      spec.For(tenant, ExpectedEnd(editor.state().time(), spec.config().lifetime_s)));
  if (absl::IsInvalidArgument(claim.status()))
    return Refuse(OutcomeCode::kBadArgument, claim.status().message());
  if (!claim.ok()) return Refuse(CodeOf(claim.status()), claim.status().message());
  vms_.push_back({.claim = *claim,
                  .node = node,
                  .is_running = vm.runs,
                  .devices = vm.devices,
                  .cells = vm.cells});
  return {};
}

Attempt TryPlace(Editor& editor, const stored::Submission& request,
                 absl::Span<const NodeId> nodes) {
  ReservationLoan loan(editor, request.tenant());
  Booking booking = Book(editor, request, nodes);
  const std::vector<NewVm> vms = ReadBatch(request.batch());
  for (size_t i = 0; i < booking.placements.size(); ++i) {
    AddGuest(editor, request, vms[i], booking.placements[i]);
    loan.OnPlaced(booking.placements[i]);
  }
  // The queue sees only free capacity, not what these requests can borrow or take.
  const bool can_use_more =
      request.preempt() || editor.index().reservation_counts.contains(request.tenant());
  if (booking.attempt.wake_on == WakeOn::kCapacity && can_use_more)
    booking.attempt.wake_on = WakeOn::kAnyChange;
  return booking.attempt;
}

Result BindRequest(const Editor& editor, stored::Submission& request) {
  const CommandContext& context = editor.context();
  const std::vector<NewVm> vms = ReadBatch(request.batch());
  if (vms.empty() || vms.size() > kMaxSubmittedVms)
    return Refuse(OutcomeCode::kBadArgument, "vms: want 1 to ", kMaxSubmittedVms, ", got ",
                  vms.size());
  for (const NewVm& vm : vms) {
    if (editor.state().specs().IsValid(vm.needs) && DecodeLabels(vm.labels).ok()) continue;
    return Refuse(OutcomeCode::kBadArgument, "VM \"", vm.name,
                  "\" has invalid constraints or labels");
  }
  std::string bound;
  context.batch.Open(request.batch());
  const absl::Status status =
      BindBatch(editor.state(), context.request.tenant, context.batch, bound);
  if (!status.ok()) return Refuse(OutcomeCode::kBadArgument, status.message());
  if (bound.size() > kMaxSubmissionBytes)
    return Refuse(OutcomeCode::kBadArgument, "vms: want at most ", kMaxSubmissionBytes,
                  " encoded bytes, got ", bound.size());
  request.set_batch(std::move(bound));
  request.set_tenant(std::string(context.request.tenant));
  request.clear_vm();
  request.clear_generation();
  request.clear_groups();
  return ResolvedGang(editor, request).status();
}

}  // namespace blixard::scheduler::lifecycle
