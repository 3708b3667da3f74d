#include "rpc/monitoring/problem_finder.h"

#include <algorithm>
#include <array>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "rpc/monitoring/problem_checks.h"
#include "scheduler/model/group_name.h"
#include "scheduler/operations/failover.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/lifecycle/planning/next_step.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/node_failures.h"
#include "scheduler/state/rule_violations.h"

namespace blixard::rpc {
namespace {

using scheduler::ClusterState;
using scheduler::lifecycle::MassFailure;
using v1::Problem;

constexpr size_t kWorkPerLock = 1024;          // nodes, records or members
constexpr size_t kMaxSpreadWork = 20'000'000;  // a spread rule may visit every node
constexpr auto kAgePerWork = std::chrono::microseconds(5);
constexpr auto kMaxAge = std::chrono::seconds(30);
// Between two polls that do work. The times per VM keep that work to a small share of one core.
constexpr auto kMinStepInterval = std::chrono::seconds(2);
constexpr auto kStepIntervalPerVm = std::chrono::microseconds(30);
constexpr auto kMinForecastInterval = std::chrono::milliseconds(500);
constexpr auto kForecastIntervalPerObject = std::chrono::milliseconds(1);

std::string DescribeWait(const scheduler::stored::Operation& operation) {
  if (operation.blocked_vm().empty()) return operation.reason();
  const std::string& tenant = operation.blocked_tenant();
  return absl::StrCat("VM ", tenant.empty() ? "default" : tenant, "/", operation.blocked_vm(), ": ",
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

// Empty unless more is booked on the node than it has.
std::string DescribeExcess(const scheduler::Fleet& fleet, size_t row) {
  constexpr std::array kUnits = {" vCPU", " MiB of memory", " GiB of disk"};
  const scheduler::NodeRoom& room = fleet.room(row);
  std::vector<std::string> excess;
  for (size_t i = 0; i < room.free.size(); ++i) {
    const double amount = room.free[i] / (i == 0 ? -1000.0 : -1.0);
    if (amount > 0) excess.push_back(absl::StrFormat("%.10g%s", amount, kUnits[i]));
  }
  if (std::ranges::any_of(fleet.parts(row).others,
                          [](const auto& each) { return each.free < 0; })) {
    const scheduler::NodeUsage usage = fleet.ComputeUsage(scheduler::Fleet::IdOfRow(row));
    for (const scheduler::NodeUsage::Other& each : usage.others) {
      if (each.used > each.allocatable)
        excess.push_back(absl::StrCat(each.used - each.allocatable, " of ", each.name));
    }
  }
  return absl::StrJoin(excess, ", ");
}

std::string DescribeUnusableTemplates(const scheduler::stored::HostRecord& host) {
  std::vector<std::string> unusable;
  for (const scheduler::stored::HostRecord::Template& each : host.templates()) {
    if (each.storage_failed()) unusable.push_back(each.name() + ": " + each.problem());
  }
  return scheduler::ShortenText(absl::StrJoin(unusable, "; "));
}

// A preemptor is booked on top of its victims until they have stopped.
bool IsNominated(const scheduler::LifecycleTable& table, scheduler::NodeId node) {
  return std::ranges::any_of(scheduler::IdsOf(table.index().holds_by_node, node), [&](uint64_t id) {
    return table.hold(id).kind() == scheduler::stored::Hold::NOMINATION;
  });
}

// The nodes whose VMs could not all be recovered, by the plan of `cluster capacity`. Ignores VMs
// that are stopped or may not move, since no reserve is meant for them, and nodes that have failed
// already. Plans on a copy of the state. Returns nothing once it is cancelled.
ProblemList FindUnabsorbedLosses(const scheduler::PlacementPlanner& planner,
                                 absl::FunctionRef<bool()> is_cancelled) {
  scheduler::Sandbox sandbox(planner);
  const auto vms = sandbox.ListResidents(scheduler::Sandbox::Purpose::kFailover);
  auto losses = scheduler::PlanFailover(sandbox.engine(), vms, "", is_cancelled);
  ProblemList list;
  if (!losses.ok()) return list;
  const scheduler::LifecycleTable& table = sandbox.state().lifecycle();
  for (scheduler::DomainLoss& loss : *losses) {
    std::erase_if(loss.left_over, [&](const scheduler::BlockedVm& each) {
      return each.misfit == scheduler::Misfit::kNone || table.vm(each.vm).stopped() ||
             table.vm(each.vm).parked();
    });
    const scheduler::NodeId node = sandbox.state().ledger().fleet().Find(loss.domain);
    if (loss.is_absorbed() || scheduler::IsUnavailable(table.node(node))) continue;
    list.Add(v1::Problem::UNABSORBED_LOSS, loss.domain,
             absl::StrCat(loss.left_over.size(), " of its ", loss.vms,
                          " VMs would fit nowhere; see blixardctl cluster capacity"));
  }
  return list;
}

class ProblemScan {
 public:
  explicit ProblemScan(ProblemList& list) : list_(list) {}

  v1::ListProblemsResponse Run(const scheduler::PlacementStateMachine& machine) {
    // Each part continues where it has stopped, and returns whether it is done.
    for (const auto part : {&ProblemScan::CheckCluster, &ProblemScan::CheckNodes,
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
    return std::move(response_);
  }

  size_t work() const { return work_; }

 private:
  bool CheckCluster(const ClusterState& state) {
    const scheduler::Fleet& fleet = state.ledger().fleet();
    mass_failure_ = MassFailure{HasMassFailure(state)};
    if (mass_failure_ == MassFailure::kYes) list_.Add(Problem::MASS_FAILURE);
    AddReplicaNotes(state, list_);
    AddHeldRequests(state, list_);
    if (state.lifecycle().cluster().fencing_paused()) list_.Add(Problem::FENCING_PAUSED);
    const auto is_exhausted = [&](size_t dimension) {
      return fleet.failover_reserve(dimension).free < fleet.failover_reserve(dimension).reserved;
    };
    if (fleet.failover_reserve_percent() > 0 && (is_exhausted(0) || is_exhausted(1)))
      list_.Add(Problem::EXHAUSTED_RESERVE);
    for (const scheduler::PoolId id : fleet.pools().List()) {
      const scheduler::PoolTable::Pool& pool = fleet.pools().at(id);
      const uint64_t allocatable = AllocatableOf(pool.spec).value_or(UINT64_MAX);
      if (pool.used > allocatable)
        list_.Add(Problem::OVERFULL_POOL, pool.spec.name,
                  absl::StrCat(pool.used, " of ", allocatable, " booked"));
    }
    return true;
  }

  void CheckState(const ClusterState& state, scheduler::NodeId node, absl::string_view name) {
    const scheduler::LifecycleTable& table = state.lifecycle();
    const scheduler::LifecycleIndexes& index = table.index();
    const scheduler::stored::NodeRecord& record = table.node(node);
    const auto id = static_cast<uint64_t>(node);
    if (index.silent.contains(id) && !IsEmptyInMaintenance(state.ledger().fleet(), table, node)) {
      list_.Add(Problem::SILENT_NODE, name,
                AdviseOnFailedHost(state.ledger().fleet(), table, node, mass_failure_));
      if (!record.quorum_wait().empty())
        list_.Add(Problem::FENCE_AWAITS_QUORUM, name, record.quorum_wait());
      if (!record.fence_error().empty())
        list_.Add(Problem::FAILED_FENCE, name, record.fence_error());
    }
    AddLeaseProblems(state, node, list_);
    if (record.fencing_paused() && !table.cluster().fencing_paused())
      list_.Add(Problem::NODE_FENCING_PAUSED, name);
    if (const std::string why = ExplainFailedMaintenance(state, node); !why.empty())
      list_.Add(Problem::FAILED_MAINTENANCE, name, why);
    if (!record.overload().empty()) list_.Add(Problem::OVERLOADED_NODE, name, record.overload());
    if (index.fenced.contains(id))
      list_.Add(Problem::FENCED_NODE, name, DescribeRecovery(table, node));
    if (index.unhealthy.contains(id))
      list_.Add(Problem::UNHEALTHY_NODE, name, scheduler::ProblemOf(record));
    // A host that is away cannot clear its report when other hosts free the storage.
    if (!table.host(node).low_space().empty() && !scheduler::IsUnavailable(record))
      list_.Add(Problem::LOW_STORAGE_SPACE, name, table.host(node).low_space());
    if (const std::string why = DescribeUnusableTemplates(table.host(node));
        !why.empty() && !scheduler::IsUnavailable(record))
      list_.Add(Problem::UNUSABLE_TEMPLATE, name, why);
    AddOwnershipProblems(state, node, list_);
    AddRestoreProblems(state, node, list_);
  }

  bool CheckNodes(const ClusterState& state) {
    const scheduler::Fleet& fleet = state.ledger().fleet();
    for (; position_ < fleet.rows() && ++work_ < pause_at_; ++position_) {
      const scheduler::NodeRoom& room = fleet.room(position_);
      const scheduler::NodeId node = scheduler::Fleet::IdOfRow(position_);
      if (!room.is_node()) continue;
      if (state.lifecycle().Has(scheduler::RecordKind::kNode, static_cast<uint64_t>(node)))
        CheckState(state, node, fleet.name(node));
      const std::string excess = DescribeExcess(fleet, position_);
      if (!excess.empty() && !IsNominated(state.lifecycle(), node))
        list_.Add(Problem::OVERFULL_NODE, fleet.name(node), "by " + excess);
    }
    return position_ >= fleet.rows();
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
      return list_.Add(Problem::VIOLATED_GROUP, name.name, message, name.tenant);
    }
  }

  bool CheckOperations(const ClusterState& state) {
    const auto& active = state.lifecycle().index().active;
    for (auto at = active.lower_bound(position_); at != active.end(); ++at) {
      position_ = *at;
      if (++work_ >= pause_at_) return false;
      const scheduler::stored::Operation& operation = state.lifecycle().operation(*at);
      if (!operation.blocked()) continue;
      list_.Add(Problem::BLOCKED_OPERATION, absl::StrCat(*at),
                absl::StrCat(absl::AsciiStrToLower(
                                 scheduler::stored::Operation::Kind_Name(operation.kind())),
                             " ", operation.subject(), ": ", DescribeWait(operation)));
    }
    return true;
  }

  ProblemList& list_;
  v1::ListProblemsResponse response_;
  MassFailure mass_failure_ = MassFailure::kNo;
  uint64_t position_ = 0;
  std::string last_group_;
  size_t work_ = 0;
  size_t spread_work_ = 0;
  size_t pause_at_ = 0;
};

}  // namespace

std::shared_ptr<const v1::ListProblemsResponse> ProblemFinder::Find(Time now) {
  const std::lock_guard lock(mutex_);
  if (latest_ != nullptr && now < expiry_) return latest_;
  ProblemList list = losses_;
  ProblemScan scan(list);
  // This comes first, so that nothing in the list is older than the response's index.
  v1::ListProblemsResponse response = scan.Run(planner_.applied());
  const size_t vms = vms_.Scan(now, &list);
  list.CopyTo(response);
  latest_ = std::make_shared<const v1::ListProblemsResponse>(std::move(response));
  expiry_ = now + std::min<std::chrono::microseconds>(kAgePerWork * (vms + scan.work()), kMaxAge);
  return latest_;
}

void ProblemFinder::TimeSteps(Time now) {
  if (now < next_timing_) return;
  const std::lock_guard lock(mutex_);
  next_timing_ =
      now + kMinStepInterval + kStepIntervalPerVm * static_cast<int64_t>(vms_.Scan(now, nullptr));
}

void ProblemFinder::ForecastLosses(Time now, absl::FunctionRef<bool()> is_cancelled) {
  const auto [has_reserve, digest, objects] =
      planner_.applied().Read([](const ClusterState& state, raft::LogIndex) {
        const scheduler::Fleet& fleet = state.ledger().fleet();
        return std::tuple(fleet.failover_reserve_percent() > 0, state.placement_digest(),
                          static_cast<int64_t>(fleet.size() + state.vm_count()));
      });
  ProblemList losses;
  if (has_reserve) {
    if (now < next_forecast_ || digest == forecast_digest_) return;
    next_forecast_ = now + kMinForecastInterval + kForecastIntervalPerObject * objects;
    losses = FindUnabsorbedLosses(planner_, is_cancelled);
  }
  forecast_digest_ = digest;
  const std::lock_guard lock(mutex_);
  losses_ = std::move(losses);
}

}  // namespace blixard::rpc
