#include "rpc/monitoring/problem_finder.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/status/valid_text.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/node_failures.h"
#include "scheduler/state/rule_violations.h"

namespace blixard::rpc {
namespace {

using scheduler::ClusterState;
using v1::Problem;

constexpr int kMaxSubjects = 100;
constexpr int kMaxGuestIds = 10;
constexpr size_t kWorkPerLock = 1024;          // nodes, records or members
constexpr size_t kMaxSpreadWork = 20'000'000;  // a spread rule may visit every node
constexpr auto kAgePerWork = std::chrono::microseconds(5);
constexpr auto kMaxAge = std::chrono::seconds(30);

// By kind. Those that end in a space are followed by their count.
constexpr std::array<absl::string_view, Problem::Kind_ARRAYSIZE> kSummaries = {
    "A mass failure has paused automatic fencing and recovery",
    "VMs of which two copies have run: ",
    "Silent nodes: ",
    "Fenced nodes: ",
    "Unhealthy nodes: ",
    "Nodes that have not reported since the restore: ",
    "Overfull nodes: ",
    "Overfull pools: ",
    "Failed VMs: ",
    "Paused VMs: ",
    "Blocked VMs: ",
    "Groups that violate a rule: ",
    "Blocked operations: ",
    "Less than the failover reserve is free",
    "An operator has paused automatic fencing",
    "Nodes that run unknown guests: "};

std::string DescribeWait(const scheduler::stored::Operation& operation) {
  if (operation.blocked_vm().empty()) return operation.reason();
  const std::string& tenant = operation.blocked_tenant();
  return absl::StrCat("VM ", tenant, tenant.empty() ? "" : "/", operation.blocked_vm(), ": ",
                      operation.reason());
}

// A recovery that only waits is not blocked, but its VMs are down until the wait ends.
std::string DescribeRecovery(const scheduler::LifecycleTable& table, scheduler::NodeId node) {
  for (const uint64_t id : scheduler::IdsOf(table.index().operations_by_node, node)) {
    const scheduler::stored::Operation& operation = table.operation(id);
    if (operation.kind() != scheduler::stored::Operation::RECOVER) continue;
    return absl::StrCat("recovery operation ", id, " is unfinished",
                        operation.reason().empty() ? "" : ": " + DescribeWait(operation));
  }
  return "";
}

class ProblemScan {
 public:
  v1::ListProblemsResponse Run(const scheduler::PlacementStateMachine& machine) {
    // Each part continues where it has stopped, and returns whether it is done.
    for (const auto part :
         {&ProblemScan::CheckCluster, &ProblemScan::CheckNodes, &ProblemScan::CheckVms,
          &ProblemScan::CheckGroups, &ProblemScan::CheckOperations}) {
      position_ = 0;
      const auto step = [&](const ClusterState& state, raft::LogIndex applied) {
        if (response_.applied_index() == 0) response_.set_applied_index(applied.value);
        pause_at_ = work_ + kWorkPerLock;
        return (this->*part)(state);
      };
      while (!machine.Read(step)) {
      }
    }
    for (auto& [kind, problem] : problems_) {
      const absl::string_view summary = kSummaries[kind];
      problem.set_kind(kind);
      problem.set_summary(
          absl::StrCat(summary, summary.back() == ' ' ? absl::StrCat(problem.count()) : "", "."));
      *response_.add_problems() = std::move(problem);
    }
    return std::move(response_);
  }

  size_t work() const { return work_; }

 private:
  void Add(Problem::Kind kind, absl::string_view name = "", absl::string_view message = "",
           absl::string_view tenant = "") {
    Problem& problem = problems_[kind];
    problem.set_count(problem.count() + 1);
    if (name.empty() || problem.subjects_size() == kMaxSubjects) return;
    Problem::Subject& subject = *problem.add_subjects();
    subject.set_tenant(std::string(tenant));
    subject.set_name(std::string(name));
    subject.set_message(ValidText(message));
  }

  bool CheckCluster(const ClusterState& state) {
    const scheduler::Fleet& fleet = state.ledger().fleet();
    if (HasMassFailure(state)) Add(Problem::MASS_FAILURE);
    if (state.lifecycle().cluster().fencing_paused()) Add(Problem::FENCING_PAUSED);
    const auto is_exhausted = [&](size_t dimension) {
      return fleet.failover_reserve(dimension).free < fleet.failover_reserve(dimension).reserved;
    };
    if (fleet.failover_reserve_percent() > 0 && (is_exhausted(0) || is_exhausted(1)))
      Add(Problem::EXHAUSTED_RESERVE);
    for (const scheduler::PoolId id : fleet.pools().List()) {
      const scheduler::PoolTable::Pool& pool = fleet.pools().at(id);
      const uint64_t allocatable = AllocatableOf(pool.spec).value_or(UINT64_MAX);
      if (pool.used > allocatable)
        Add(Problem::OVERFULL_POOL, pool.spec.name,
            absl::StrCat(pool.used, " of ", allocatable, " booked"));
    }
    return true;
  }

  void CheckState(const scheduler::LifecycleTable& table, scheduler::NodeId node,
                  absl::string_view name) {
    const scheduler::LifecycleIndexes& index = table.index();
    const auto id = static_cast<uint64_t>(node);
    if (index.silent.contains(id) && !table.node(node).in_maintenance())
      Add(Problem::SILENT_NODE, name);
    if (index.fenced.contains(id)) Add(Problem::FENCED_NODE, name, DescribeRecovery(table, node));
    if (index.unhealthy.contains(id))
      Add(Problem::UNHEALTHY_NODE, name, table.node(node).problem());
    if (index.awaiting_report.contains(id)) Add(Problem::UNREPORTED_NODE, name);
    if (const auto& unknown = table.node(node).unknown_vms(); !unknown.empty()) {
      const auto end = unknown.begin() + std::min(unknown.size(), kMaxGuestIds);
      Add(Problem::UNKNOWN_GUESTS, name,
          absl::StrCat("VM IDs ", absl::StrJoin(unknown.begin(), end, ", "),
                       end == unknown.end() ? "" : ", ..."));
    }
  }

  bool CheckNodes(const ClusterState& state) {
    constexpr std::array kUnits = {" thousandths of a vCPU", " MiB of memory", " GiB of disk"};
    const scheduler::Fleet& fleet = state.ledger().fleet();
    for (; position_ < fleet.rows() && ++work_ < pause_at_; ++position_) {
      const scheduler::NodeRoom& room = fleet.room(position_);
      const scheduler::NodeId node = scheduler::Fleet::IdOfRow(position_);
      if (!room.is_node()) continue;
      // Every other state makes a node unavailable, which counts as cordoned.
      if (room.cordoned || state.lifecycle().is_restoring())
        CheckState(state.lifecycle(), node, fleet.name(node));
      if (std::ranges::min(room.free) >= 0) continue;
      std::vector<std::string> excess;
      for (size_t i = 0; i < room.free.size(); ++i) {
        if (room.free[i] < 0) excess.push_back(absl::StrCat(-int64_t{room.free[i]}, kUnits[i]));
      }
      Add(Problem::OVERFULL_NODE, fleet.name(node), "by " + absl::StrJoin(excess, ", "));
    }
    return position_ >= fleet.rows();
  }

  bool CheckVms(const ClusterState& state) {
    const scheduler::LifecycleIndexes& index = state.lifecycle().index();
    if (index.failed_vms.empty() && index.paused_vms + index.blocked_vms + index.warned_vms == 0)
      return true;
    state.lifecycle().records().Scan(
        scheduler::RecordKind::kVm, position_, [&](const scheduler::stored::Record& record) {
          const scheduler::stored::VmRecord& vm = record.vm();
          if (!vm.warning().empty())
            Add(Problem::DUPLICATED_VM, vm.name(), vm.warning(), vm.tenant());
          if (vm.observed() == scheduler::stored::VM_FAILED)
            Add(Problem::FAILED_VM, vm.name(), vm.message(), vm.tenant());
          if (scheduler::IsPaused(vm))
            Add(Problem::PAUSED_VM, vm.name(), vm.message(), vm.tenant());
          if (scheduler::IsBlocked(vm))
            Add(Problem::BLOCKED_VM, vm.name(),
                vm.status().changed_disks().empty() ? vm.status().departure()
                                                    : vm.status().changed_disks(),
                vm.tenant());
          position_ = record.id() + 1;
          return ++work_ < pause_at_;
        });
    return work_ < pause_at_;
  }

  bool CheckGroups(const ClusterState& state) {
    constexpr auto kGroup = scheduler::DefinitionKind::kGroup;
    scheduler::lifecycle::HeldMembers held =
        scheduler::lifecycle::ListHeldMembers(state.lifecycle());
    for (auto at = state.definitions().upper_bound({kGroup, last_group_});
         at != state.definitions().end() && at->first.kind == kGroup; ++at) {
      if (work_ >= pause_at_) return false;
      last_group_ = at->first.name;
      CheckGroup(state.ledger(), held[last_group_]);
    }
    return true;
  }

  void CheckGroup(const scheduler::Ledger& ledger, absl::Span<const scheduler::NodeId> held) {
    const scheduler::GroupTable& groups = ledger.groups();
    const auto group = groups.Find(last_group_).value();
    work_ += 1 + groups.members(group);
    for (size_t i = 0; i < groups.rule_count(group); ++i) {
      if (groups.rule(group, i).rule.kind != scheduler::GroupRuleKind::kSpread ||
          groups.members(group) < 2)
        continue;
      if (spread_work_ > kMaxSpreadWork)
        return response_.set_unchecked_groups(response_.unchecked_groups() + 1);
      spread_work_ += ledger.fleet().size();
      work_ += ledger.fleet().size();
    }
    for (const scheduler::RuleViolation& violation : FindViolations(ledger, group, held)) {
      if (!violation.rule.required) continue;
      const scheduler::GroupName name = scheduler::SplitGroupName(last_group_);
      const std::string message =
          violation.lacks_label
              ? absl::StrCat("node ", violation.domain, " lacks the label ", violation.rule.key)
              : absl::StrCat(violation.members, " members in ", violation.domain, ", where ",
                             violation.allowed, " may be");
      return Add(Problem::VIOLATED_GROUP, name.name, message, name.tenant);
    }
  }

  bool CheckOperations(const ClusterState& state) {
    const auto& active = state.lifecycle().index().active;
    for (auto at = active.lower_bound(position_); at != active.end(); ++at) {
      position_ = *at;
      if (++work_ >= pause_at_) return false;
      const scheduler::stored::Operation& operation = state.lifecycle().operation(*at);
      if (!operation.blocked()) continue;
      Add(Problem::BLOCKED_OPERATION, absl::StrCat(*at),
          absl::StrCat(
              absl::AsciiStrToLower(scheduler::stored::Operation::Kind_Name(operation.kind())), " ",
              operation.subject(), ": ", DescribeWait(operation)));
    }
    return true;
  }

  std::map<Problem::Kind, Problem> problems_;
  v1::ListProblemsResponse response_;
  uint64_t position_ = 0;
  std::string last_group_;
  size_t work_ = 0;
  size_t spread_work_ = 0;
  size_t pause_at_ = 0;
};

}  // namespace

std::shared_ptr<const v1::ListProblemsResponse> ProblemFinder::Find() {
  const std::lock_guard lock(mutex_);
  const auto start = std::chrono::steady_clock::now();
  if (latest_ != nullptr && start < expiry_) return latest_;
  ProblemScan scan;
  latest_ = std::make_shared<const v1::ListProblemsResponse>(scan.Run(machine_));
  expiry_ = start + std::min<std::chrono::microseconds>(kAgePerWork * scan.work(), kMaxAge);
  return latest_;
}

}  // namespace blixard::rpc
