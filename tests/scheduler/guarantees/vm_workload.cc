#include "tests/scheduler/guarantees/vm_workload.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <string>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

std::string DescribeSpec(const Wish& spec) {
  return absl::StrCat(
      spec.vcpus, " vCPUs, priority ", spec.priority, ", template ", spec.template_name,
      spec.group.empty() ? "" : ", group ", spec.group, spec.preempt ? ", preempts" : "",
      spec.preemptible ? ", preemptible" : "", spec.pinned ? ", pinned" : "",
      spec.local_disks ? ", local disks" : "", spec.disk_gib == 0 ? ", no disk size" : "",
      spec.eviction == stored::EVICTION_MIGRATE ? "" : ", " + stored::Eviction_Name(spec.eviction));
}

}  // namespace

Wish VmWorkload::AnySpec() {
  Wish spec = {.vcpus = random_.Pick(std::array{1U, 1U, 2U, 2U, 2U, 3U, 4U, 4U, 6U, 8U}),
               .priority = random_.Between(-1, 2),
               .wait = !random_.OneIn(4),
               .preempt = has_preemption_ && random_.OneIn(2),
               .preemptible = has_preemption_ && random_.OneIn(2),
               .pinned = has_immovable_vms_ && random_.OneIn(12),
               .template_name = random_.OneIn(3) ? "rare" : "common",
               .local_disks = has_immovable_vms_ && random_.OneIn(12)};
  spec.is_protected = truth_.specs.size() % 3 == 0;
  spec.wait |= spec.preempt;  // or the request could still fail after its acknowledgement
  spec.disk_gib = spec.local_disks || (omits_disk_sizes_ && random_.OneIn(3)) ? 0 : 1;
  if (has_groups_ && random_.OneIn(2)) spec.group = random_.OneIn(4) ? kTiedGroups : kBudgetedGroup;
  if (has_eviction_strategies_ && random_.OneIn(3))
    spec.eviction = random_.OneIn(2) ? stored::EVICTION_RESTART : stored::EVICTION_STOP;
  return spec;
}

void VmWorkload::Fill(int percent) {
  uint32_t capacity = 0;
  for (const auto& [name, host] : truth_.hosts) capacity += host.vcpus;
  // The scheduler packs new VMs, but an older cluster has its free room scattered.
  const bool scatters = random_.OneIn(2);
  uint32_t requested = 0;
  for (const auto& [vm, spec] : truth_.specs) requested += spec.vcpus;
  while (100 * requested < percent * capacity) {
    Wish spec = AnySpec();
    if (scatters) {
      spec.vcpus = random_.Between(1, 3);
      spec.wait = spec.preempt = false;
      spec.node = std::next(truth_.hosts.begin(), truth_.specs.size() % truth_.hosts.size())->first;
    }
    Submit(spec);
    requested += spec.vcpus;
  }
}

void VmWorkload::AddPairsAndStoppedVms() {
  const auto any_small = [&] {
    return Wish{.vcpus = static_cast<uint32_t>(random_.Between(1, 2)),
                .priority = random_.Between(-1, 2),
                .template_name = "common",
                .disk_gib = 1};
  };
  for (size_t i = 0; i < truth_.hosts.size() / 2; ++i) {
    Wish twin = any_small();
    twin.group = absl::StrCat(kPairGroups, i);
    site_.cluster().Do(calls::AddGroup(twin.group, {.kind = GroupRuleKind::kApart}));
    Submit(twin);
    Submit(twin);
  }
  for (size_t i = 0; i < truth_.hosts.size(); ++i) {
    const std::string vm = Submit(any_small());
    site_.LogChange("vm stop ", vm);
    if (truth_.ShouldRun(vm) && site_.Request(calls::Stop(vm)))
      truth_.intent.should_run[vm] = false;
  }
}

void VmWorkload::AddAffinityGroups() {
  for (size_t i = 1; i < truth_.hosts.size(); ++i) {
    const std::string group = absl::StrCat(kTiedGroups, i);
    const GroupRule rule = {.kind = GroupRuleKind::kTogether,
                            .key = random_.OneIn(4) ? "rack" : ""};
    site_.LogChange("group add ", group, " --together ", rule.key.empty() ? "node" : rule.key);
    site_.cluster().Do(calls::AddGroup(group, rule));
    for (int left = random_.OneIn(4) ? 3 : 2; left > 0; --left) {
      Wish member = AnySpec();
      member.vcpus = random_.Between(1, 3);
      member.group = group;
      Submit(member);
    }
  }
}

void VmWorkload::FillQueue() {
  const Wish spec = {.vcpus = random_.Pick(std::array{1U, 2U, 3U, 4U, 5U}),
                     .priority = -2,
                     .wait = true,
                     .template_name = "common",
                     .disk_gib = 1};
  for (int left = 12; left > 0; --left) {
    if (site_.view().NodeOf(Submit(spec)).empty()) return;
  }
}

std::string VmWorkload::Submit(const Wish& spec) {
  const std::string vm = absl::StrCat("vm", truth_.specs.size());
  truth_.specs[vm] = spec;
  truth_.guests[vm] = {};
  site_.hosts().SetDemand(vm, random_.Between(0, 1000) * static_cast<int32_t>(spec.vcpus));
  const Call call = calls::Submit(vm, spec);
  Promise promise = {.kind = Promise::Kind::kPlacement, .vm = vm};
  const Prediction prediction = site_.IsAtRest() ? site_.view().DryRun(call) : Prediction{};
  for (const Prediction::Effect& effect : prediction.effects) {
    if (effect.kind == Prediction::Effect::Kind::kPreempt) promise.stops.insert(effect.vm);
    if (effect.vm == vm) promise.hosts.insert(effect.target);
  }
  site_.LogChange("vm create ", vm, ": ", DescribeSpec(spec));
  // The checks see the entry before the response arrives.
  truth_.intent.should_run[vm] = true;
  if (!site_.Request(call)) truth_.intent.should_run.erase(vm);
  if (spec.is_protected && truth_.intent.should_run.contains(vm))
    truth_.intent.protected_vms.insert(vm);
  if (!promise.hosts.empty() && !promise.hosts.contains(kImportedNode)) site_.Rely(promise);
  return vm;
}

// If a deletion gets through, the VM stays protected in the ground truth, which fails the check.
bool VmWorkload::TestAndLiftProtection(const std::string& vm) {
  site_.LogChange("vm delete ", vm, ", which is protected");
  const bool is_pending = site_.view().NodeOf(vm).empty();
  if (is_pending && site_.Request(calls::Cancel(site_.view().Status(vm).operation))) return false;
  if (site_.Request(calls::Delete(vm)) || !site_.Request(calls::SetProtected(vm, false)))
    return false;
  ++site_.history().coverage["deletions of protected VMs refused"];
  truth_.intent.protected_vms.erase(vm);
  return true;
}

void VmWorkload::Delete() {
  if (truth_.intent.should_run.empty()) return;
  const std::string vm = random_.Pick(truth_.intent.should_run).first;
  if (truth_.intent.protected_vms.contains(vm) && !TestAndLiftProtection(vm)) return;
  EndKeptDisks();
  const uint64_t id = site_.view().IdOf(vm);
  const bool keeps = id % 5 == 1 && site_.Request(calls::KeepDisks(vm));
  site_.LogChange("vm delete ", vm, keeps ? " --keep-disks" : "");
  if (!site_.Request(calls::Delete(vm))) return;
  if (keeps) truth_.intent.kept_disks.insert(id);
  truth_.intent.should_run.erase(vm);
  truth_.deleted_vms.insert(vm);
}

void VmWorkload::EndKeptDisks() {
  if (truth_.intent.kept_disks.empty()) return;
  const uint64_t id = *truth_.intent.kept_disks.begin();
  const bool forgets = id % 3 == 0;
  site_.LogChange(forgets ? "disk forget " : "disk release ", id);
  if (!site_.Request(forgets ? calls::ForgetDisks(id) : calls::ReleaseDisks(id))) return;
  truth_.intent.kept_disks.erase(id);
  if (!forgets) truth_.released_disks.insert(id);
}

void VmWorkload::StopOrStart() {
  if (truth_.intent.should_run.empty()) return;
  const auto [vm, stops] = random_.Pick(truth_.intent.should_run);
  site_.LogChange(stops ? "vm stop " : "vm start ", vm);
  if (site_.Request(stops ? calls::Stop(vm) : calls::Start(vm)) &&
      truth_.intent.should_run.contains(vm))
    truth_.intent.should_run[vm] = !stops;
}

void VmWorkload::Migrate() {
  if (truth_.intent.should_run.empty()) return;
  const std::string vm = random_.Pick(truth_.intent.should_run).first;
  if (!truth_.IsRunning(vm)) return;
  if (site_.view().HasNode(kImportedNode) &&
      std::ranges::contains(site_.view().DryRun(calls::Migrate(vm)).effects, kImportedNode,
                            &Prediction::Effect::target))
    return;  // nobody would receive the guest
  site_.LogChange("vm migrate ", vm);
  site_.Request(calls::Migrate(vm));
}

void VmWorkload::Reserve() {
  const Wish slot = {.vcpus = static_cast<uint32_t>(random_.Between(1, 6)),
                     .tenant = "other",
                     .wait_seconds = static_cast<uint32_t>(random_.Between(60, 600))};
  const int count = random_.Between(1, 3);
  site_.LogChange("reserve ", count, " x ", slot.vcpus, " vCPUs for ", slot.wait_seconds, " s");
  site_.Request(calls::Reserve(count, slot));
}

}  // namespace blixard::scheduler::lifecycle::guarantees
