// The drills that rewind the history: a restore, a forced quorum and an older copy of the data.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/scheduler/lifecycle/calls.h"
#include "tests/scheduler/lifecycle/drills.h"

namespace blixard::scheduler::lifecycle {
namespace {

using GuestsOnHosts = std::set<std::pair<uint64_t, std::string>>;

GuestsOnHosts ListGuestsExcept(SimulatedHosts& hosts, const std::set<uint64_t>& ids) {
  GuestsOnHosts guests;
  for (const auto& [node, host] : hosts.all()) {
    for (const auto& [id, name] : host.running) {
      if (!ids.contains(id)) guests.emplace(id, node);
    }
  }
  return guests;
}

}  // namespace

void Drill::StartAndStopSome() {
  for (const Vm& vm : ListVms()) {
    if (OneIn(2)) cluster_.Try(OneIn(2) ? calls::Start(vm.name) : calls::Stop(vm.name));
  }
  cluster_.Settle();
}

// The operator removes the guests without an assignment, and lets the records win.
void Drill::AcceptRecords() {
  for (auto& [node, host] : hosts_.all()) {
    for (const uint64_t id : RecordOf(node).unknown_vms()) host.running.erase(id);
  }
  for (const Vm& vm : ListVms()) {
    if (IsUnconfirmed(cluster_.table().vm(vm.id))) cluster_.Do(calls::Unblock(vm.name));
  }
  cluster_.Settle();
  ExpectHostsMatch(cluster_.state(), hosts_);
}

void Drill::PowerOffSome() {
  for (auto& [node, host] : hosts_.all()) {
    if (OneIn(4)) host.PowerOff();
    host.Repair();
  }
}

void Drill::ExpectHold() {
  cluster_.AllowOverfullNodes();
  std::set<uint64_t> matching;  // automation may move these
  std::set<uint64_t> unchanged;
  const GuestsOnHosts all = ListGuestsExcept(hosts_, {});
  for (const Vm& vm : ListVms()) {
    if (vm.node.empty() || vm.status.desired != stored::VM_RUNNING) continue;
    const Fleet& fleet = cluster_.state().ledger().fleet();
    if (vm.status.is_parked && fleet.is_cordoned(fleet.Find(vm.node))) continue;
    if (std::ranges::count(all, vm.id, &GuestsOnHosts::value_type::first) == 1)
      matching.insert(vm.id);
    if (all.contains({vm.id, vm.node})) unchanged.insert(vm.id);
  }
  const GuestsOnHosts differing = ListGuestsExcept(hosts_, matching);
  Host& late = hosts_[ShuffledHosts()[0]];
  late.is_connected = OneIn(2);
  for (int second = 0; second < 120; ++second) {
    if (OneIn(60)) cluster_.Elect();
    if (second == 30) late.Repair();
    cluster_.Wait(1);
    ASSERT_TRUE(second > 30 || !cluster_.NextToFence()) << "an unheard host loses its power";
    ASSERT_EQ(ListGuestsExcept(hosts_, matching), differing) << "after " << second << " s";
    ASSERT_EQ(ListGuestsExcept(hosts_, {}).size(), all.size()) << "a confirmed guest has stopped";
  }
  for (const uint64_t id : unchanged) EXPECT_FALSE(IsUnconfirmed(cluster_.table().vm(id))) << id;
}

void Drill::HoldRestore(const std::string& old_backup) {
  StartAndStopSome();
  const std::string backup = old_backup.empty() ? cluster_.Snapshot() : old_backup;
  StartAndStopSome();
  ChangeAfterBackup();
  PowerOffSome();
  cluster_.RestoreAndHold(backup);
  ExpectHold();
  AcceptRecords();
}

void Drill::LoseHistory(absl::FunctionRef<void(const std::string& snapshot)> rewind) {
  StartAndStopSome();
  const std::string snapshot = cluster_.Snapshot();
  cluster_.Try(calls::Submit("lost"));
  StartAndStopSome();
  ChangeAfterBackup();
  std::map<uint64_t, uint64_t> generations;
  for (const Vm& vm : ListVms()) generations[vm.id] = vm.status.generation;
  const VmId next_vm = cluster_.state().next_vm_id();
  const uint64_t last_id = cluster_.table().cluster().last_id();

  rewind(snapshot);
  ExpectHold();
  EXPECT_GE(cluster_.state().next_vm_id(), next_vm);
  for (const Vm& vm : ListVms())
    EXPECT_TRUE(vm.node.empty() || vm.status.generation > generations[vm.id]) << vm.name;
  for (const auto& [node, host] : hosts_.all()) EXPECT_GT(host.agent.incarnation, last_id) << node;
  AcceptRecords();
}

void Drill::ForceQuorum() {
  LoseHistory([this](const std::string& survivor) {
    PowerOffSome();
    cluster_.ForceQuorum(survivor);
  });
}

// No host reboots: until another agent has brought its evidence, it would follow the old orders.
void Drill::PutBackOlderCopy() {
  LoseHistory([this](const std::string& copy) { cluster_.StartCold(copy); });
}

}  // namespace blixard::scheduler::lifecycle
