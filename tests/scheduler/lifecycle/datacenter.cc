#include "tests/scheduler/lifecycle/datacenter.h"

#include <glog/logging.h>

#include <array>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr int kHosts = 5;
constexpr int kVmNames = 14;
constexpr std::array kGroups = {"", "", "", "apart", "together", "budgeted"};

// A VM with a GPU gives that up instead of taking the smallest size.
Call Change(const ClusterState& state, const std::string& vm, uint32_t vcpus) {
  const std::optional<VmPlacement> placed = state.FindVm({"", vm});
  return vcpus == 1 && placed && placed->devices != 0 ? calls::Patch(vm, {.devices = DeviceWish{}})
                                                      : calls::Resize(vm, Size(vcpus));
}

}  // namespace

Datacenter::Datacenter(uint64_t seed) : random_(seed), hosts_(random_.Next()) {
  for (int i = 0; i < kHosts; ++i) hosts_[absl::StrCat("h", i)] = {};
  for (int i = 1; i < kHosts; ++i)
    hosts_.Install(absl::StrCat("h", i), "t");  // h0 has an old agent
  // The generations do not nest.
  constexpr std::array kCpus = {"", "base,mpx", "avx,base", "avx,base", "avx,avx2,base"};
  for (int i = 1; i < kHosts; ++i) hosts_.SetCpu(absl::StrCat("h", i), kCpus[i]);
  hosts_.SetTransferSeconds(has_automation_ ? 1 : 0);
}

std::string Datacenter::AnyHost() { return absl::StrCat("h", random_.Below(kHosts)); }

std::string Datacenter::AnyVm() {
  const uint64_t number = random_.Below(kVmNames);
  return absl::StrCat(number < 2 ? "risky" : "vm", number);
}

stored::Eviction Datacenter::AnyEviction() {
  if (!OneIn(3)) return stored::EVICTION_MIGRATE;
  return OneIn(2) ? stored::EVICTION_RESTART : stored::EVICTION_STOP;
}

Wish Datacenter::AnyWish(const std::string& vm) {
  const bool has_local_disks = OneIn(20);
  return {.vcpus = 1U << random_.Below(3),
          .group = kGroups[random_.Below(kGroups.size())],
          .gpus = OneIn(6),
          .priority = static_cast<int32_t>(random_.Below(3)),
          .wait = OneIn(2),
          .wait_seconds = OneIn(4) ? 10U : 0U,
          .preempt = OneIn(2),
          .preemptible = OneIn(2),
          .pinned = OneIn(20),
          .accepts_risk = vm.starts_with("risky"),
          .template_name = OneIn(4) ? "" : "t",
          .eviction = AnyEviction(),
          .disk_gib = has_local_disks ? 0 : static_cast<uint32_t>(random_.Below(3)),
          .local_disks = has_local_disks,
          .pool = OneIn(5) ? "licences" : ""};
}

std::vector<Call> Datacenter::SetUp() {
  std::vector<Call> setup = {calls::Configure([&](stored::Settings& settings) {
    if (has_automation_) {
      settings.set_balancer_mode(stored::Settings::APPLY);
      settings.set_load_interval_seconds(1);
      settings.set_load_threshold_percent(30);
      settings.set_balancer_rest_seconds(10);
      settings.set_load_aware_placement(OneIn(2));
      settings.set_failover_reserve_percent(OneIn(2) ? 20 : 0);
    }
    settings.set_lease_seconds(4);
    settings.set_migrations_per_cluster(3);
    settings.set_migration_timeout_seconds(15);
    settings.set_recoveries_per_minute(10);
    settings.set_restart_backoff_seconds(1);
  })};

  for (int i = 0; i < kHosts; ++i) {
    setup.push_back(calls::AddNode({.name = absl::StrCat("h", i),
                                    .capacity = Size(6),
                                    .devices = {{"T4", 2}},
                                    .labels = {{"rack", absl::StrCat(i / 2)}}}));
  }
  setup.push_back(calls::SetPool({.name = "san", .capacity = 10, .is_default_storage = true}));
  setup.push_back(calls::SetPool(
      {.name = "licences", .selector = {{"rack", LabelOperator::kIn, {"0", "1"}}}, .capacity = 2}));
  setup.push_back(calls::AddGroup("apart", {.kind = GroupRuleKind::kApart}));
  setup.push_back(calls::AddGroup("together", {.kind = GroupRuleKind::kTogether}));
  setup.push_back(calls::AddGroup("budgeted", {.kind = GroupRuleKind::kSpread, .required = false}));
  setup.push_back(calls::SetBudget("budgeted", 1));
  return setup;
}

// Many of its steps do not hold, like those of an outdated plan.
Call Datacenter::AnyPlan(const ClusterState& state) {
  std::vector<calls::Step> steps;
  for (uint64_t left = 1 + random_.Below(4); left > 0; --left) {
    if (const std::optional<VmPlacement> vm = state.FindVm({"", AnyVm()})) {
      steps.push_back({static_cast<uint64_t>(vm->id), vm->node,
                       state.ledger().fleet().Find(AnyHost()), OneIn(4)});
    }
  }
  return calls::ApplyPlan(steps);
}

Call Datacenter::GoodPlan(const PlacementPlanner& planner) {
  const std::vector<calls::Step> steps =
      calls::PlanSteps(planner, OneIn(2) ? RebalanceGoal::kBalance : RebalanceGoal::kConsolidate);
  return steps.empty() ? calls::Start(AnyVm()) : calls::ApplyPlan(steps);
}

Call Datacenter::Operate(const ClusterState& state) {
  const std::string vm = AnyVm();
  const std::string host = AnyHost();
  if (!FindVmStatus(state, {"", vm})) {
    const Wish wish = AnyWish(vm);
    if (OneIn(6) && !wish.accepts_risk) return calls::SubmitGang({vm, AnyVm()}, wish);
    return OneIn(5) ? calls::Place(vm, wish) : calls::Submit(vm, wish);
  }
  const std::set<uint64_t>& active = state.lifecycle().index().active;
  switch (random_.Below(16)) {
    case 0:
      return calls::Stop(vm);
    case 1:
      return OneIn(3) ? calls::Restart(vm) : calls::Start(vm);
    case 2:
      return OneIn(4) ? calls::DrainNodes({host, AnyHost()}) : calls::Drain(host, AnyEviction());
    case 3:
    case 4:
    case 5:
      return calls::SetCordoned(host, false);
    case 6:
      return calls::Abort(vm);
    case 7:
      return calls::Cancel(active.empty() || OneIn(2) ? FindVmStatus(state, {"", vm})->operation
                                                      : *active.rbegin());
    case 8:
      return calls::Reserve(2, {.tenant = OneIn(2) ? "t" : "", .wait_seconds = 10});
    case 9:
      return OneIn(12) ? AnyPlan(state) : Change(state, vm, 1U << random_.Below(3));
    case 10:
    case 11:
      return calls::Delete(vm);
    default:
      return calls::Migrate(vm, OneIn(3) ? host : "");
  }
}

Call Datacenter::SteerMaintenance(const ClusterState& state) {
  using Event = calls::Body::MaintenanceEvent;
  const uint64_t id = state.lifecycle().FindMaintenance();
  if (id == 0) {
    if (!OneIn(4)) return calls::Start(AnyVm());  // leaves time for the balancer
    return calls::Maintain(
        {.selector = {{"rack", LabelOperator::kNotIn, {absl::StrCat(random_.Below(3))}}},
         .parallel = 1 + static_cast<uint32_t>(random_.Below(2)),
         .domain = OneIn(2) ? "rack" : "",
         .runs_command = !OneIn(3),
         .fallback = OneIn(4) ? stored::EVICTION_MIGRATE : stored::EVICTION_STOP});
  }
  if (OneIn(12)) return calls::Cancel(id);
  const auto& nodes = state.lifecycle().operation(id).maintenance().nodes();
  if (OneIn(3) || nodes.empty()) return calls::Steer(OneIn(4) ? Event::PAUSE : Event::RESUME);
  return calls::Steer(OneIn(8) ? Event::CONFIRM_FAILURE : Event::CONFIRM, nodes[0].name());
}

void Datacenter::InjectFault(const ClusterState& state) {
  const std::string name = AnyHost();
  Host& host = hosts_[name];
  switch (random_.Below(40)) {
    case 0:
    case 1:
      host.is_connected = false;
      return;
    case 2:
      host.agent = {};
      return;
    case 3:
      host.fails_transfers = true;
      return;
    case 4:
      host.stalls_transfers = true;
      return;
    case 5:
      host.fails_starts = true;
      return;
    case 6:
      if (!host.running.empty()) host.running.erase(host.running.begin());
      return;
    case 7:
      return host.PowerOff();
    case 8:
      host.PowerOff();
      return Send(Encode(calls::Fence(
          name, state.lifecycle().node(state.ledger().fleet().Find(name)).incarnation())));
    case 9:
      host.stalls_stops = true;
      return;
    case 10:
      host.claimed_vm =
          static_cast<uint64_t>(state.FindVm({"", AnyVm()}).value_or(VmPlacement{}).id);
      return;
    case 11:
    case 12:
      // A reboot during maintenance.
      if (host.running.empty() &&
          state.ledger().fleet().is_cordoned(state.ledger().fleet().Find(name)))
        host.PowerOff();
      return;
    case 13:
      host.problem = "the hypervisor is down";
      return;
    case 14:
      host.fails_releases = true;
      return;
    default:
      host.Repair();
  }
}

void Datacenter::RunFenceCommand(const PlacementStateMachine& replica, LifecycleDriver& driver) {
  const auto target = driver.NextToFence(now_);
  if (!target) return;
  replica.Read([&](const ClusterState& state, raft::LogIndex) {
    const NodeId node = state.ledger().fleet().Find(target->node);
    CHECK(!state.ledger().fleet().is_cordoned(node) || !ListAssignments(state, node).empty() ||
          state.lifecycle().CountBookedHolds(node) > 0 ||
          !state.lifecycle().node(node).unknown_vms().empty())
        << "needless fence of " << target->node;
  });
  CHECK_EQ(hosts_[target->node].reboot_seconds, 0)
      << "fencing " << target->node << " in maintenance";
  hosts_[target->node].PowerOff();
  Send(Encode(calls::AutoFence(target->node, target->incarnation)));
}

void Datacenter::Send(std::string request) {
  if (!OneIn(30))
    in_flight_.emplace(now_ + std::chrono::seconds(OneIn(15) ? random_.Below(10) : 0),
                       std::move(request));
}

std::vector<std::string> Datacenter::Step(const PlacementPlanner& planner, LifecycleDriver& driver,
                                          SimulatedAutomation& automation) {
  const PlacementStateMachine& replica = planner.applied();
  now_ += std::chrono::seconds(1);
  std::vector<std::string> requests;
  replica.Read([&](const ClusterState& state, raft::LogIndex) {
    const LifecycleIndexes& index = state.lifecycle().index();
    if (index.policies.empty()) {
      for (const Call& call : SetUp()) requests.push_back(Encode(call));
    } else if (index.agents + index.fenced.size() == kHosts) {
      Send(Encode(Operate(state)));
      if (has_automation_ && OneIn(4)) Send(Encode(SteerMaintenance(state)));
      if (has_automation_) hosts_.SetDemand(AnyVm(), static_cast<int32_t>(random_.Below(4000)));
      InjectFault(state);
    }
  });
  if (!requests.empty()) return requests;
  if (OneIn(12)) Send(Encode(GoodPlan(planner)));
  for (std::string& request : hosts_.Step(replica, driver, now_)) Send(std::move(request));
  for (std::string& request : automation.Step(now_)) Send(std::move(request));
  while (!in_flight_.empty() && in_flight_.begin()->first <= now_)
    requests.push_back(std::move(in_flight_.extract(in_flight_.begin()).mapped()));
  if (const std::optional<std::string> body = driver.Poll(now_))
    requests.push_back(Encode({.body = *body}));
  RunFenceCommand(replica, driver);
  return requests;
}

}  // namespace blixard::scheduler::lifecycle
