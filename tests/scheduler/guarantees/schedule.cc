#include "tests/scheduler/guarantees/schedule.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/scheduler/guarantees/faults.h"
#include "tests/scheduler/guarantees/operator_workload.h"
#include "tests/scheduler/guarantees/vm_workload.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

constexpr int kActiveSeconds = 900;
// Without further changes, so that operations end and the longest bound of a check can pass.
constexpr int kMaxFinalSeconds = 400;

constexpr int kMaxCalmSeconds = 300;

using RandomAction = std::function<void()>;

NameMap<HostTruth> AnyHosts(int count, Random& random) {
  const bool mixes_sizes = random.OneIn(3);
  const bool mixes_storage = random.OneIn(4);
  const bool mixes_cpus = random.OneIn(5);
  const bool mixes_templates = random.OneIn(3);
  int replicas = random.OneIn(4) || count < 3 ? 0 : 3;
  NameMap<HostTruth> hosts;
  for (int i = 0; i < count; ++i) {
    HostTruth host = {.vcpus = mixes_sizes && random.OneIn(2) ? 12U : 8U,
                      .rack = absl::StrCat(i / 2),
                      .storage = mixes_storage && i % 2 == 1 ? "san2" : "san1",
                      .cpu = mixes_cpus && random.OneIn(2) ? "avx,avx2,base" : "avx,base",
                      .templates = {"common"}};
    if (!mixes_templates || random.OneIn(2)) host.templates.insert("rare");
    if (random.Between(1, count - i) <= replicas) host.replica = absl::StrCat(replicas--);
    hosts[absl::StrCat("h", i)] = std::move(host);
  }
  return hosts;
}

// Each schedule leaves out about half of the actions (swarm testing). With all of them, rare
// combinations would seldom last long enough to matter.
std::vector<RandomAction> ChooseActions(Site& site, VmWorkload& vms, OperatorWorkload& admin,
                                        Random& random) {
  using Vms = VmWorkload;
  using Admin = OperatorWorkload;
  std::vector<RandomAction> actions = {[&] { vms.Create(); }};
  for (const auto work : {&Vms::Create, &Vms::Delete, &Vms::Delete, &Vms::Delete, &Vms::StopOrStart,
                          &Vms::Migrate, &Vms::Reserve}) {
    if (random.OneIn(2)) actions.emplace_back([&vms, work] { (vms.*work)(); });
  }
  for (const auto work : {&Admin::Drain, &Admin::Drain, &Admin::StartRollout, &Admin::StartRollout,
                          &Admin::StartRollout, &Admin::StartRollout, &Admin::UncordonAny}) {
    if (random.OneIn(2)) actions.emplace_back([&admin, work] { (admin.*work)(); });
  }
  if (random.OneIn(6)) actions.emplace_back([&] { admin.PauseFencing(); });
  if (random.OneIn(4)) actions.emplace_back([&] { admin.Restore(); });
  const int rarity = random.Between(2, 5);
  for (const Fault fault : ListFaults()) {
    if (random.OneIn(rarity)) actions.emplace_back([&, fault] { fault(site, random); });
  }
  return actions;
}

// Bursts make faults overlap, and long pauses let their effects unfold.
int AnyPause(Random& random) {
  if (random.OneIn(3)) return random.Between(1, 4);
  return random.OneIn(4) ? random.Between(60, 120) : random.Between(5, 40);
}

}  // namespace

History RunSchedule(uint64_t seed, Variant variant, bool prints_events) {
  History history = {.prints_events = prints_events};
  const bool has_ties = variant == Variant::kAffinityGroups;
  Random random(has_ties ? ~seed : seed);
  const bool is_small = !has_ties && seed % 4 == 3;
  const int host_count = has_ties   ? random.Between(3, 5)
                         : is_small ? random.Between(2, 5)
                                    : random.Between(4, 7);
  Site site(AnyHosts(host_count, random), random, history);
  site.hosts().SetTransferSeconds(random.Between(0, 2));
  VmWorkload vms(site, random);
  OperatorWorkload admin(site, random);
  const GroundTruth& truth = site.truth();
  const auto wait = [&](int seconds) {
    for (; seconds > 0 || !site.has_leader(); --seconds) {
      site.Tick();
      if (site.has_leader()) admin.FollowUp();
    }
  };

  has_ties ? admin.ConfigureAsSetupDoes() : admin.ConfigureAnyhow();
  wait(kReactionSeconds);
  if (has_ties) vms.AddAffinityGroups();
  if (is_small) {
    admin.ConfigureSmallCluster();
    vms.AddPairsAndStoppedVms();
  }
  vms.Fill(random.Between(is_small || has_ties ? 60 : 35, 85));
  if (random.OneIn(2)) vms.FillQueue();
  wait(2 * kReactionSeconds);
  const std::vector<RandomAction> actions = ChooseActions(site, vms, admin, random);
  // Predictions can be checked only if each action runs to its end alone.
  const bool is_calm = random.OneIn(3);
  while (truth.now < kActiveSeconds) {
    const RandomAction action = random.Pick(actions);
    action();
    if (is_calm) {
      const int deadline = truth.now + kMaxCalmSeconds;
      for (wait(1); truth.now < deadline && !site.IsAtRest();) wait(5);
      continue;
    }
    // Failures and requests of one kind often come together.
    if (random.OneIn(4)) {
      wait(random.Between(1, 4));
      action();
    }
    wait(AnyPause(random));
  }

  const auto is_cordoned = [&](const auto& host) { return site.view().IsCordoned(host.first); };
  while (truth.now < kActiveSeconds + kMaxFinalSeconds &&
         (!site.IsAtRest() || std::ranges::any_of(truth.hosts, is_cordoned)))
    wait(kReactionSeconds);
  return history;
}

}  // namespace blixard::scheduler::lifecycle::guarantees
