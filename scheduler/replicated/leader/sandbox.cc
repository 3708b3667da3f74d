#include "scheduler/replicated/leader/sandbox.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "glog/logging.h"
#include "scheduler/operations/ties.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/vm_states.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

class SnapshotPipe final : public raft::SnapshotSink, public raft::SnapshotSource {
 public:
  absl::Status Write(absl::string_view bytes) override {
    bytes_.append(bytes.data(), bytes.size());
    return absl::OkStatus();
  }
  absl::StatusOr<size_t> Read(absl::Span<char> buffer) override {
    const size_t size = bytes_.copy(buffer.data(), buffer.size(), position_);
    position_ += size;
    return size;
  }

 private:
  std::string bytes_;
  size_t position_ = 0;
};

// The groups whose budgets would hold back a plan's steps for good.
std::set<GroupTable::GroupId> FindExhaustedBudgets(PlannedState& state) {
  lifecycle::LeaderCaches caches(state);
  stored::Decision unused;
  VmBatchReader reader;
  const Request request;
  const auto never = [] { return false; };
  const lifecycle::CommandContext context = {request, state, caches, unused, reader, never};
  const lifecycle::Editor editor(context, stored::LifecycleRequest::default_instance());
  std::set<GroupTable::GroupId> exhausted;
  for (const auto& [policy, id] : state.lifecycle().index().policies) {
    if (policy.first != stored::Policy::GROUP) continue;
    const absl::StatusOr<GroupTable::GroupId> group = state.ledger().groups().Find(policy.second);
    if (group.ok() && lifecycle::IsBudgetExhausted(editor, *group)) exhausted.insert(*group);
  }
  return exhausted;
}

}  // namespace

struct Sandbox::Parts {
  explicit Parts(const PlacementPlanner& planner)
      : machine(planner.applied().options()), state(machine, planner.planned().options()) {}

  PlacementStateMachine machine;  // never applies anything
  PlannedState state;
  // Of the residents. VMs with the same size and constraints share a spec.
  std::map<std::tuple<TextNumber, uint32_t, uint32_t, uint32_t>, VmNeeds> specs;
  std::map<uint64_t, std::pair<std::string, std::string>> names;
};

Sandbox::Sandbox(const PlacementPlanner& planner) : parts_(std::make_unique<Parts>(planner)) {
  SnapshotPipe snapshot;
  absl::Status status = planner.applied().CopyState()->WriteTo(snapshot);
  status.Update(parts_->machine.Restore(snapshot));
  CHECK(status.ok()) << status;
  parts_->machine.SetLevel({.state_machine = planner.applied().level()});
  parts_->state.CopyApplied();
  planner.CopyPolicyStateTo(parts_->state);
}

Sandbox::~Sandbox() = default;

raft::LogIndex Sandbox::applied_index() const { return parts_->machine.applied_index(); }

Engine& Sandbox::engine() { return parts_->state.engine(); }

std::optional<Prediction> Sandbox::DryRun(const Request& request,
                                          absl::FunctionRef<bool()> is_cancelled) {
  lifecycle::VmIndexes indexes;
  return Predict(parts_->state, indexes, request, is_cancelled);
}

std::vector<ResidentVm> Sandbox::ListResidents(Purpose purpose) {
  Ledger& ledger = parts_->state.ledger();
  const std::set<GroupTable::GroupId> exhausted = purpose == Purpose::kRebalance
                                                      ? FindExhaustedBudgets(parts_->state)
                                                      : std::set<GroupTable::GroupId>();
  return parts_->machine.Read([&](const ClusterState& state, raft::LogIndex) {
    std::vector<ResidentVm> residents;
    std::string text;
    const VmTable& vms = state.vms();
    for (uint32_t slot = vms.NextTaken(0); slot != VmTable::kNoSlot;
         slot = vms.NextTaken(slot + 1)) {
      const auto& [placement, texts, name] = vms.at(slot);
      const auto id = static_cast<uint64_t>(placement.id);
      const Resources& size = placement.resources;
      const auto [spec, is_new] =
          parts_->specs.try_emplace({texts.needs, size.vcpu_milli, size.memory_mib, size.disk_gib});
      if (is_new) {
        state.texts().Read(texts.needs, text);
        spec->second = StoredNeeds(size, text);
      }
      state.texts().Read(texts.tenant, text);
      parts_->names[id] = {text, std::string(name.view())};
      const stored::VmRecord& record = state.lifecycle().vm(id);
      const Claim claim = ledger
                              .Resolve({.vm = spec->second.vm,
                                        .tenant = text,
                                        .groups = spec->second.groups,
                                        .until = placement.until})
                              .value();
      const bool is_held_by_budget =
          !lifecycle::IsAtRest(record) && std::ranges::any_of(GroupsOf(claim), [&](auto group) {
            return exhausted.contains(group);
          });
      const bool is_busy = record.has_migration() || record.preempted_by() != 0 ||
                           is_held_by_budget || ledger.fleet().is_unavailable(placement.node);
      residents.push_back(
          {.id = id,
           .claim = claim,
           .holding = placement.holding(),
           .priority = record.options().priority(),
           .is_movable = !record.options().pinned() && (purpose == Purpose::kFailover || !is_busy),
           .previous_node = NodeId{record.rebalanced_from()},
           .is_stopped = !lifecycle::ShouldRun(record)});
    }
    return residents;
  });
}

VmKey Sandbox::KeyOf(uint64_t resident) const {
  const auto& [tenant, name] = parts_->names.at(resident);
  return {tenant, name};
}

}  // namespace blixard::scheduler
