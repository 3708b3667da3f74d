#include "tests/scheduler/lifecycle/drills.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "scheduler/operations/failover.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "tests/scheduler/lifecycle/calls.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Operation;

// The documented order of work; the lowest goes first.
std::pair<int, int64_t> RankOf(const VmStatus& vm, bool is_drained) {
  int tier = vm.desired == stored::VM_RUNNING ? 0 : 1;
  if (is_drained) tier += 2;
  if (vm.observed == stored::VM_PENDING) tier = 4;
  return {tier, -int64_t{vm.options.priority()}};
}

// Offered nodes have no agent to receive a live migration.
bool NeedsAgentOnTarget(const VmStatus& vm) {
  return vm.observed == stored::VM_RUNNING && !vm.options.template_name().empty();
}

}  // namespace

void ExpectHostsMatch(const ClusterState& state, SimulatedHosts& hosts) {
  for (const auto& [name, host] : hosts.all()) {
    std::map<uint64_t, std::string> expected;
    for (const Assignment& each : ListAssignments(state, state.ledger().fleet().Find(name))) {
      ASSERT_TRUE(each.action == Action::kRun || each.action == Action::kStop)
          << each.vm.name.view();
      const VmStatus status = FindVmStatus(state, each.vm.name.view()).value();
      const stored::VmState wanted = status.is_parked ? stored::VM_STOPPED : status.desired;
      EXPECT_TRUE(!status.is_parked ||
                  state.ledger().fleet().is_cordoned(state.ledger().fleet().Find(name)));
      EXPECT_EQ(status.observed, wanted) << each.vm.name.view() << ": " << status.message;
      if (wanted == stored::VM_RUNNING)
        expected.emplace(static_cast<uint64_t>(each.vm.id), each.vm.name.view());
    }
    EXPECT_EQ(host.running, expected) << name;
  }
}

Drill::Drill(SimulatedHosts hosts, const std::string& snapshot, uint64_t seed)
    : hosts_(std::move(hosts)), cluster_(hosts_, snapshot), random_(seed) {
  cluster_.Do(calls::Configure([](stored::Settings& settings) {
    settings.set_migration_timeout_seconds(600);
    settings.set_recoveries_per_minute(1000);
  }));
  ClearWork();
}

// Other work would rightly take precedence over what a planner promised.
void Drill::ClearWork() {
  for (const Vm& vm : ListVms()) {
    if (vm.node.empty() && cluster_.Try(calls::Delete(vm.name)).code != OutcomeCode::kOk)
      cluster_.Try(calls::Cancel(vm.status.operation));
  }
  for (const auto& [name, host] : hosts_.all()) cluster_.Do(calls::SetCordoned(name, false));
  cluster_.Settle();
}

std::vector<std::string> Drill::ShuffledHosts() {
  std::vector<std::string> names;
  for (const auto& [name, host] : hosts_.all()) {
    names.push_back(name);
    std::swap(names.back(), names[random_.Below(names.size())]);
  }
  return names;
}

std::vector<Drill::Vm> Drill::ListVms() const {
  const ClusterState& state = cluster_.state();
  std::vector<VmDetails> all;
  for (uint32_t slot = state.vms().NextTaken(0); slot != VmTable::kNoSlot;
       slot = state.vms().NextTaken(slot + 1))
    all.push_back(DescribeVm(state, state.vms().at(slot).name.view()).value());
  state.lifecycle().records().Scan(RecordKind::kSubmission, 0, [&](const stored::Record& record) {
    std::ranges::move(ListPendingVms(state, record.id()), std::back_inserter(all));
    return true;
  });
  std::vector<Vm> vms;
  for (const VmDetails& each : all) {
    const auto id = static_cast<uint64_t>(each.id);
    const VmNeeds needs = StoredNeeds(each.resources, each.needs);
    const VmStatus status = FindVmStatus(state, each.name.view()).value();
    const absl::string_view cpu = state.lifecycle().cpu_features(state.lifecycle().vm(id));
    const bool goes_anywhere = needs.vm.pools.empty() && !needs.vm.local_disks &&
                               (cpu.empty() || cpu == "base") &&
                               status.options.eviction() == stored::EVICTION_MIGRATE &&
                               (!each.node_name.view().empty() || each.resources.disk_gib == 0);
    vms.push_back({.name = std::string(each.name.view()),
                   .id = id,
                   .node = std::string(each.node_name.view()),
                   .vcpus = each.resources.vcpu_milli / 1000,
                   .is_plain = goes_anywhere && needs.groups.empty() &&
                               needs.vm.devices.count == 0 && !status.options.pinned() &&
                               IdsOf(state.lifecycle().index().shrinks_by_vm, id).empty(),
                   .has_group = !needs.groups.empty(),
                   .status = status});
  }
  return vms;
}

const stored::NodeRecord& Drill::RecordOf(const std::string& node) const {
  return cluster_.table().node(cluster_.state().ledger().fleet().Find(node));
}

uint32_t Drill::FreeVcpus(const std::string& node) const {
  const Fleet& fleet = cluster_.state().ledger().fleet();
  const NodeView view = fleet.view(fleet.Find(node));
  return (view.capacity.vcpu_milli - std::min(view.used.vcpu_milli, view.capacity.vcpu_milli)) /
         1000;
}

void Drill::PowerOffAndFence(const std::vector<std::string>& nodes) {
  std::map<std::string, uint64_t> incarnations;
  for (const std::string& node : nodes) {
    hosts_[node].PowerOff();
    incarnations[node] = RecordOf(node).incarnation();
  }
  cluster_.Do(calls::FenceNodes(incarnations));
}

bool Drill::Rebalance() {
  cluster_.Do(calls::SetBudget("budgeted", static_cast<uint32_t>(random_.Below(2))));
  const std::vector<calls::Step> steps = calls::PlanSteps(
      cluster_.planner(), OneIn(2) ? RebalanceGoal::kBalance : RebalanceGoal::kConsolidate);
  if (steps.empty()) return false;
  const uint64_t id = cluster_.Do(calls::ApplyPlan(steps));
  cluster_.Settle();
  const Operation& operation = cluster_.table().operation(id);
  EXPECT_EQ(operation.state(), Operation::SUCCEEDED) << "rebalance: " << operation.reason();
  EXPECT_EQ(operation.done(), steps.size());
  hosts_.CheckBookings(cluster_.state());
  return true;
}

void Drill::LoseRack() {
  const size_t position = random_.Below(3);
  const auto check = [&] {
    Sandbox sandbox(cluster_.planner());
    return PlanFailover(sandbox.engine(), sandbox.ListResidents(Sandbox::Purpose::kFailover),
                        "rack", [] { return false; })
        .value()
        .at(position);
  };
  // The promise is hardest to keep when the cluster is as full as it allows.
  for (int i = 0; i < 8 && check().is_absorbed(); ++i) {
    const std::string name = absl::StrCat("filler", i);
    const auto vcpus = static_cast<uint32_t>(1 + random_.Below(4));
    const bool is_placed =
        cluster_.Try(calls::Submit(name, {.vcpus = vcpus, .node = ShuffledHosts()[0]})).code ==
        OutcomeCode::kOk;
    if (!is_placed || check().is_absorbed()) continue;
    cluster_.Do(calls::Delete(name));
    cluster_.Wait(10);
  }
  cluster_.Settle();
  const DomainLoss loss = check();
  const Fleet& fleet = cluster_.state().ledger().fleet();
  std::vector<std::string> rack = ShuffledHosts();
  std::erase_if(rack, [&](const std::string& node) {
    return *FindLabel(fleet.spec(fleet.Find(node)).labels, "rack") != loss.domain;
  });
  PowerOffAndFence(rack);
  cluster_.Settle();
  hosts_.CheckBookings(cluster_.state());
  if (!loss.is_absorbed()) return;
  for (const Vm& vm : ListVms())
    EXPECT_THAT(rack, testing::Not(testing::Contains(vm.node))) << vm.name << " was not recovered";
}

void Drill::LiftMigrationLimits() {
  cluster_.Do(calls::Configure([](stored::Settings& settings) {
    settings.set_migrations_per_node(100);
    settings.set_migrations_per_cluster(100);
  }));
}

// A VM that waits for a slot or a budget holds no capacity, so its target depends on which
// migrations end first, and no dry run can know that.
void Drill::DrainNodes() {
  const std::vector<std::string> hosts = ShuffledHosts();
  const std::vector<std::string> nodes(hosts.begin(), hosts.begin() + (OneIn(2) ? 1 : 2));
  const bool has_limits = OneIn(2);
  if (!has_limits) {
    LiftMigrationLimits();
    cluster_.Do(calls::SetBudget("budgeted", 100));
  }
  const Prediction predicted = cluster_.DryRun(calls::DrainNodes(nodes));
  cluster_.Do(calls::DrainNodes(nodes));
  cluster_.Settle();
  hosts_.CheckBookings(cluster_.state());
  for (const std::string& node : nodes)
    ExpectNoneCouldLeave(node, absl::MakeSpan(hosts).subspan(nodes.size()));
  if (has_limits || std::ranges::count(predicted.operations, Operation::SUCCEEDED,
                                       &Operation::state) != std::ssize(nodes))
    return;
  for (const Vm& vm : ListVms()) {
    if (vm.status.options.eviction() == stored::EVICTION_STOP &&
        vm.status.observed == stored::VM_STOPPED)
      continue;
    EXPECT_THAT(nodes, testing::Not(testing::Contains(vm.node))) << vm.name << " was not drained";
  }
}

void Drill::WithdrawRestarts() {
  cluster_.Do(calls::AddGroup("drill", {.kind = GroupRuleKind::kApart, .required = false}));
  cluster_.Do(calls::SetBudget("drill", 1));
  const Wish wish = {.node = ShuffledHosts()[0],
                     .group = "drill",
                     .template_name = "t",
                     .eviction = stored::EVICTION_RESTART};
  for (const char* vm : {"member0", "member1", "member2"}) cluster_.Try(calls::Submit(vm, wish));
  cluster_.Wait(5);
  cluster_.Do(calls::Drain(wish.node));
  cluster_.Wait(static_cast<int>(random_.Below(10)));
  const bool taints_targets = OneIn(2);
  for (const auto& [name, host] : hosts_.all()) {
    if (taints_targets) cluster_.Do(calls::ChangeNode(name, {.taints = {.set = {{"drill"}}}}));
  }
  std::map<std::string, int> starts;
  for (const Vm& vm : ListVms()) {
    if (vm.node != wish.node || vm.status.observed != stored::VM_RUNNING) continue;
    if (taints_targets && !vm.name.starts_with("member")) continue;  // it may follow its group
    if (!taints_targets) cluster_.Do(calls::SetEviction(vm.name, stored::EVICTION_MIGRATE));
    starts[vm.name] = hosts_.starts(vm.name);
  }
  cluster_.Wait(60);
  for (const auto& [vm, count] : starts) EXPECT_EQ(hosts_.starts(vm), count) << vm << " restarted";
}

void Drill::Compete() {
  LiftMigrationLimits();
  const std::vector<std::string> nodes = ShuffledHosts();
  for (const std::string& node : nodes) cluster_.Do(calls::SetCordoned(node, true));
  for (const Vm& vm : ListVms())
    cluster_.Try(calls::SetPriority(vm.name, static_cast<int32_t>(random_.Below(4))));
  for (int i = 0; i < 4; ++i) {
    cluster_.Do(calls::Submit(absl::StrCat("waiting", i),
                              {.vcpus = 1U << random_.Below(3),
                               .priority = static_cast<int32_t>(random_.Below(5)) - 1,
                               .wait = true}));
  }
  cluster_.Do(calls::Drain(nodes[0]));
  PowerOffAndFence({nodes[1], nodes[2]});
  for (int i = 0; i < 5; ++i) OfferNode(absl::StrCat("new", i), nodes[0]);
}

// A VM that still waits must not fit even if the VMs of lower rank had got nothing. A member of a
// group may have been pulled along by any other.
void Drill::OfferNode(const std::string& node, const std::string& drained) {
  std::map<std::string, std::pair<int, int64_t>> ranks;
  for (const Vm& vm : ListVms()) {
    if (vm.node.empty() || vm.node == drained || RecordOf(vm.node).fenced())
      ranks[vm.name] = RankOf(vm.status, vm.node == drained);
  }
  cluster_.Do(calls::AddNode(
      {.name = node, .capacity = Size(1 + static_cast<uint32_t>(random_.Below(6)))}));
  std::set<uint64_t> nominated;
  cluster_.table().records().Scan(RecordKind::kHold, 0, [&](const stored::Record& record) {
    if (record.hold().kind() == stored::Hold::NOMINATION) nominated.insert(record.hold().vm());
    return true;
  });
  const std::vector<Vm> vms = ListVms();
  for (const Vm& vm : vms) {
    const bool waits = (vm.node.empty() || vm.node == drained || RecordOf(vm.node).fenced()) &&
                       vm.status.target.empty() && !nominated.contains(vm.id);
    if (!waits || !vm.is_plain || !ranks.contains(vm.name)) continue;
    if (vm.node == drained && NeedsAgentOnTarget(vm.status)) continue;
    uint32_t available = FreeVcpus(node);
    for (const Vm& other : vms) {
      if ((other.node == node || other.status.target == node) && !other.has_group &&
          ranks.contains(other.name) && ranks[other.name] > ranks[vm.name])
        available += other.vcpus;
    }
    // The running VMs of a blocked drain hold room against its stopped ones, but not the queue.
    for (const Vm& other : vms) {
      if (vm.node == drained && vm.status.desired != stored::VM_RUNNING && other.node == drained &&
          other.status.desired == stored::VM_RUNNING && other.status.target.empty() &&
          !NeedsAgentOnTarget(other.status) && other.vcpus <= available)
        available -= other.vcpus;
    }
    EXPECT_LT(available, vm.vcpus) << vm.name << " was passed over for " << node;
  }
}

void Drill::ExpectNoneCouldLeave(const std::string& node,
                                 absl::Span<const std::string> targets) const {
  for (const Vm& vm : ListVms()) {
    if (vm.node != node || !vm.is_plain || vm.status.desired != stored::VM_RUNNING) continue;
    for (const std::string& target : targets)
      EXPECT_LT(FreeVcpus(target), vm.vcpus) << vm.name << " could move to " << target;
  }
}

void Drill::RefuseMigrations() {
  const std::vector<std::string> nodes = ShuffledHosts();
  for (size_t i = 2; i < nodes.size(); ++i) hosts_[nodes[i]].fails_transfers = true;
  cluster_.Do(calls::Drain(nodes[0]));
  cluster_.Wait(200);
  ExpectNoneCouldLeave(nodes[0], {nodes[1]});
}

void Drill::RefuseStarts() {
  const std::vector<std::string> nodes = ShuffledHosts();
  hosts_[nodes[0]].fails_starts = true;
  hosts_[nodes[0]].running.clear();
  cluster_.Wait(500);
  ExpectNoneCouldLeave(nodes[0], absl::MakeSpan(nodes).subspan(1));
}

void Drill::DelayMessages() {
  const std::string node = ShuffledHosts()[0];
  if (cluster_.Try(calls::Submit("late", {.node = node, .template_name = "t"})).code !=
      OutcomeCode::kOk)
    return;
  const auto id = static_cast<uint64_t>(DescribeVm(cluster_.state(), "late").value().id);
  cluster_.Wait(10);
  cluster_.Do(calls::Stop("late"));
  const uint64_t old_generation = GenerationOf(cluster_.table(), cluster_.table().vm(id));
  const uint64_t old_incarnation = RecordOf(node).incarnation();
  cluster_.Wait(10);
  cluster_.Do(calls::Start("late"));
  hosts_[node].agent = {};
  cluster_.Wait(30);
  const auto observed = [&] { return FindVmStatus(cluster_.state(), "late").value().observed; };
  ASSERT_EQ(observed(), stored::VM_RUNNING);

  cluster_.Do(calls::Lifecycle(node, [&](calls::Body& body) {
    calls::Body::Report& report = *body.mutable_report();
    report.set_incarnation(RecordOf(node).incarnation());
    report.set_sequence(UINT32_MAX);  // after all of the agent's own
    calls::Body::Report::Guest& guest = *report.add_guests();
    guest.set_vm(id);
    guest.set_generation(old_generation);
    guest.set_state(stored::VM_STOPPED);
  }));
  EXPECT_EQ(observed(), stored::VM_RUNNING);
  cluster_.Try(calls::Fence(node, old_incarnation));
  EXPECT_FALSE(RecordOf(node).fenced());
}

void Drill::StopAgents() {
  const auto lease = static_cast<int>(cluster_.table().settings().lease_seconds());
  size_t fenced = 0;
  for (const std::string& node : ShuffledHosts()) {
    hosts_[node].is_connected = false;
    for (int second = 0; second < 4 * lease; ++second) {
      cluster_.Wait(1);
      const auto target = cluster_.NextToFence();
      if (!target) continue;
      hosts_[target->node].PowerOff();
      cluster_.Do(calls::AutoFence(target->node, target->incarnation));
      ++fenced;
    }
  }
  EXPECT_GE(fenced, 1U);
  EXPECT_LE(100 * fenced, cluster_.table().settings().mass_failure_percent() * hosts_.all().size());
}

// Pending requests start, and VMs move, appear and disappear.
void Drill::ChangeAfterBackup() {
  for (const Vm& vm : ListVms()) {
    if (vm.node.empty()) continue;
    if (OneIn(3)) cluster_.Try(OneIn(2) ? calls::Delete(vm.name) : calls::Migrate(vm.name));
  }
  if (OneIn(2)) cluster_.Try(calls::Submit("later"));
  cluster_.Settle();
}

void Drill::ExpectNoSecondCopies(uint64_t first_new_id) {
  for (const Vm& vm : ListVms()) {
    if (vm.node.empty() || vm.id < first_new_id) continue;
    EXPECT_THAT(RecordOf(vm.node).unknown_vms(), testing::IsEmpty()) << vm.name << " may not fit";
    for (const auto& [node, host] : hosts_.all()) {
      for (const auto& [id, name] : host.running)
        EXPECT_TRUE(id == vm.id || name != vm.name) << name << " also runs on " << node;
    }
  }
}

void Drill::Restore(const std::string& old_backup) {
  std::string backup = old_backup;
  if (backup.empty()) {
    for (int i = 0; i < 4; ++i)
      cluster_.Do(calls::Submit(absl::StrCat("waiting", i), {.vcpus = 4, .wait = true}));
    cluster_.Settle();
    backup = cluster_.Snapshot();
    ChangeAfterBackup();
  }
  cluster_.RestoreBackup(backup);
  cluster_.AllowOverfullNodes();
  const auto first_new_id = static_cast<uint64_t>(cluster_.state().next_vm_id());
  Host& late = hosts_[ShuffledHosts()[0]];
  late.is_connected = OneIn(2);
  cluster_.Wait(20);
  late.Repair();
  cluster_.Settle();
  cluster_.Try(calls::Submit("after"));
  cluster_.Settle();
  ExpectNoSecondCopies(first_new_id);

  // The operator removes the guests that the backup does not know.
  for (auto& [node, host] : hosts_.all()) {
    for (const uint64_t id : RecordOf(node).unknown_vms()) host.running.erase(id);
  }
  cluster_.Settle();
  ExpectHostsMatch(cluster_.state(), hosts_);
  for (const Vm& vm : ListVms())
    EXPECT_THAT(vm.status.message, testing::Not(testing::HasSubstr("restore"))) << vm.name;
}

}  // namespace blixard::scheduler::lifecycle
