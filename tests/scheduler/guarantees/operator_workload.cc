#include "tests/scheduler/guarantees/operator_workload.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "glog/logging.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

// The operator then gives up on a drain or a blocked rollout.
constexpr int kPatienceSeconds = 200;

bool PredictsSuccess(const Prediction& prediction) {
  return prediction.code == OutcomeCode::kOk &&
         prediction.operations.at(0).state() == stored::Operation::SUCCEEDED;
}

std::set<std::string> ListStops(const Prediction& prediction) {
  std::set<std::string> vms;
  for (const Prediction::Effect& effect : prediction.effects) {
    if (effect.kind == Prediction::Effect::Kind::kStop) vms.insert(effect.vm);
  }
  return vms;
}

}  // namespace

void OperatorWorkload::ConfigureAnyhow() {
  const int reserve = random_.OneIn(2) ? 100 / static_cast<int>(truth_.hosts.size()) : 0;
  Configure({.reserve_percent = reserve, .balances = random_.OneIn(5)});
}

void OperatorWorkload::ConfigureAsSetupDoes() {
  const int hosts = static_cast<int>(truth_.hosts.size());
  Configure({.reserve_percent = (100 + hosts - 1) / hosts, .balances = true});
  SpreadNewVms();
}

void OperatorWorkload::Configure(const Automation& automation) {
  TestCluster& cluster = site_.cluster();
  site_.LogChange("cluster settings: failover reserve ", automation.reserve_percent, " %",
                  automation.balances ? ", balancer" : "");
  cluster.Do(calls::Configure([&](stored::Settings& settings) {
    settings.set_lease_seconds(kLeaseSeconds);
    settings.set_recovery_hold_seconds(kRecoveryHoldSeconds);
    settings.set_migration_timeout_seconds(60);
    settings.set_restart_backoff_seconds(1);
    settings.set_failover_reserve_percent(automation.reserve_percent);
    if (!automation.balances) return;
    settings.set_balancer_mode(stored::Settings::APPLY);
    settings.set_load_interval_seconds(10);
    settings.set_load_threshold_percent(50);
    settings.set_balancer_rest_seconds(60);
  }));
  for (const auto& [name, host] : truth_.hosts) {
    cluster.Do(calls::SetPool({.name = host.storage,
                               .selector = {{"storage", LabelOperator::kIn, {host.storage}}},
                               .is_default_storage = true}));
  }
  cluster.Do(calls::AddGroup(kTiedGroups, {.kind = GroupRuleKind::kTogether}));
  cluster.Do(calls::AddGroup(kBudgetedGroup, {.kind = GroupRuleKind::kApart}));
  cluster.Do(calls::SetBudget(kBudgetedGroup, 1));
}

void OperatorWorkload::SpreadNewVms() {
  site_.LogChange("cluster settings: default policy most_available");
  site_.cluster().Do(calls::Configure([](stored::Settings& settings) {
    settings.set_default_policy(stored::Settings::MOST_AVAILABLE);
  }));
}

void OperatorWorkload::ConfigureSmallCluster() {
  if (random_.OneIn(2)) SpreadNewVms();
  if (random_.OneIn(2)) return;
  site_.LogChange("node import ", kImportedNode);
  site_.cluster().Do(calls::AddNode({.name = kImportedNode,
                                     .capacity = Size(random_.Between(2, 8)),
                                     .labels = {{"rack", kImportedNode}, {"storage", "san1"}}}));
}

void OperatorWorkload::FollowUp() {
  for (const auto& [name, host] : truth_.hosts) {
    if (truth_.intent.drains.contains(name)) FollowDrain(name);
  }
  if (truth_.rollout) FollowRollout();
  // Backups and patches often share a night.
  if (!backup_ && random_.OneIn(truth_.rollout ? 30 : 300)) BackUp();
  if (!random_.OneIn(60)) return;
  if (truth_.intent.pauses_fencing) SetFencingPaused(false);
  RemoveUnknownGuests();
}

stored::Eviction OperatorWorkload::AnyFallback() {
  if (random_.OneIn(2)) return stored::EVICTION_MIGRATE;
  return random_.OneIn(4) ? stored::EVICTION_RESTART : stored::EVICTION_STOP;
}

void OperatorWorkload::Drain() {
  const std::string host = random_.Pick(truth_.hosts).first;
  if (truth_.intent.drains.contains(host)) return;
  const stored::Eviction fallback = AnyFallback();
  const Call call = calls::Drain(host, fallback);
  const Prediction prediction = view_.DryRun(call);
  const bool is_promised = site_.IsAtRest() && PredictsSuccess(prediction);
  site_.LogChange("node drain ", host, ", fallback ", stored::Eviction_Name(fallback));
  const std::optional<uint64_t> id = site_.Request(call);
  if (!id) return;
  truth_.intent.drains[host] = {.operation = *id,
                                .has_fallback = fallback != stored::EVICTION_MIGRATE};
  uncordon_at_[host] = truth_.now + kPatienceSeconds;
  if (is_promised) site_.Rely({Promise::Kind::kDrain, *id, {host}, ListStops(prediction)});
}

void OperatorWorkload::FollowDrain(const std::string& host) {
  Intent::Drain& drain = truth_.intent.drains.at(host);
  if (truth_.now >= uncordon_at_[host] || (drain.has_succeeded && !truth_.GuestsOn(host).empty()))
    return Uncordon(host);
  if (drain.has_succeeded || drain.operation == 0 ||
      view_.Operation(drain.operation).state() != stored::Operation::SUCCEEDED)
    return;
  CHECK(truth_.GuestsOn(host).empty()) << host << " is drained, but has guests";
  drain.has_succeeded = true;
  const int seconds = random_.Between(5, 50);
  uncordon_at_[host] = truth_.now + seconds + random_.Between(5, 40);
  const bool reboots =
      truth_.hosts.at(host).replica.empty() || (truth_.CountLostReplicas() == 0 && !truth_.rollout);
  site_.LogChange(host, " is drained",
                  reboots ? absl::StrCat(", and powered off for ", seconds, " s") : "");
  if (reboots) site_.PowerOff(host, seconds);
}

// A failed rollout or a restore can leave a node cordoned.
void OperatorWorkload::UncordonAny() {
  for (const auto& [name, host] : truth_.hosts) {
    if (view_.IsCordoned(name) && !truth_.IsInRollout(name) && truth_.IsSettled(name))
      return Uncordon(name);
  }
}

void OperatorWorkload::Uncordon(const std::string& host) {
  uncordon_at_[host] = truth_.now + kReactionSeconds;  // for a retry
  if (truth_.now <= truth_.hosts.at(host).reboot_at) return;
  // Even after a refusal, the operator no longer relies on the host being empty.
  if (const auto drain = truth_.intent.drains.find(host); drain != truth_.intent.drains.end())
    drain->second = {.has_fallback = drain->second.has_fallback};
  site_.LogChange("node uncordon ", host);
  if (site_.Request(calls::SetCordoned(host, false))) truth_.intent.drains.erase(host);
}

void OperatorWorkload::StartRollout() {
  CHECK(view_.DryRunRollout(calls::Maintain({.domain = "typo"})).code != OutcomeCode::kOk);
  if (truth_.rollout) return;
  const std::string skipped_rack =
      random_.OneIn(2) ? random_.Pick(truth_.hosts).second.rack : "none";
  RolloutTruth rollout = {
      .request = {.selector = {{"rack", LabelOperator::kNotIn, {skipped_rack, kImportedNode}}},
                  .parallel = random_.OneIn(3) ? 2U : 1U,
                  .domain = random_.OneIn(3) ? "rack" : "",
                  .fallback = AnyFallback()},
      .confirmed_at = truth_.now};
  rollout.request.skips_finished = may_continue_ && !random_.OneIn(3);
  for (const auto& [name, host] : truth_.hosts) {
    if (host.rack == skipped_rack) continue;
    if (!truth_.IsOn(name) || truth_.now <= std::max(host.reboot_at, host.command_ends_at)) return;
    rollout.hosts.insert(name);
  }
  const Call call = calls::Maintain(rollout.request);
  const Prediction prediction = view_.DryRunRollout(call);
  if (!PredictsSuccess(prediction)) return;
  rollout.agreed_stops = ListStops(prediction);
  if (rollout.request.skips_finished) {
    SkipFinishedHosts(prediction, rollout);
  } else {
    series_began_at_ = truth_.now;
  }
  std::string flaw;
  if (random_.OneIn(5)) {
    rollout.patch =
        random_.Pick(std::array{Damage::kHypervisor, Damage::kCpuFeature, Damage::kTemplates});
    flaw = "; the patch is bad";
  } else if (random_.OneIn(8)) {
    rollout.failing_host = random_.Pick(rollout.hosts);
    flaw = "; the command will fail for " + rollout.failing_host;
  } else if (random_.OneIn(8)) {
    rollout.returns_before_reboot = true;
    flaw = "; the command returns before the reboot";
  }
  const bool is_promised = flaw.empty() && site_.IsAtRest();
  site_.LogChange("maintenance start on ", absl::StrJoin(rollout.hosts, ","), ", parallel ",
                  rollout.request.parallel, ", fallback ",
                  stored::Eviction_Name(rollout.request.fallback), ", listed stops [",
                  absl::StrJoin(rollout.agreed_stops, ","), "]", flaw);
  rollout.operation = site_.cluster().Do(call);
  ++site_.history().coverage["rollouts started"];
  if (is_promised) site_.Rely({Promise::Kind::kRollout, rollout.operation, rollout.hosts});
  truth_.rollout = std::move(rollout);
  rollout_blocked_seconds_ = 0;
  site_.cluster()
      .RunAutomation();  // the first check follows at once, and sees what the dry run saw
}

// The site CHECKs that the command does not run for them.
void OperatorWorkload::SkipFinishedHosts(const Prediction& prediction, RolloutTruth& rollout) {
  site_.history().coverage["finished hosts skipped"] +=
      std::erase_if(rollout.hosts, [&](const std::string& name) {
        if (std::ranges::contains(prediction.effects, name, &Prediction::Effect::source))
          return false;
        CHECK_GT(truth_.hosts.at(name).command_ends_at, series_began_at_)
            << name << " is skipped, but was not maintained";
        return true;
      });
}

void OperatorWorkload::FollowRollout() {
  using Event = calls::Body::MaintenanceEvent;
  const uint64_t id = truth_.rollout->operation;
  const stored::Operation operation = view_.Operation(id);
  if (IsFinished(operation)) {
    site_.LogChange("the rollout has ended as ", stored::Operation::State_Name(operation.state()),
                    " ", operation.reason());
    site_.history().coverage["rollouts succeeded"] +=
        operation.state() == stored::Operation::SUCCEEDED;
    may_continue_ = operation.state() != stored::Operation::SUCCEEDED;
    return truth_.rollout.reset();
  }
  rollout_blocked_seconds_ = operation.blocked() ? rollout_blocked_seconds_ + 1 : 0;
  if (rollout_blocked_seconds_ == kPatienceSeconds) {
    site_.LogChange("maintenance cancel, because of ", operation.blocked_vm(), ": ",
                    operation.reason());
    site_.Request(calls::Cancel(id));
    return;
  }
  for (const stored::Maintenance::Node& node : operation.maintenance().nodes()) {
    if (node.phase() != stored::Maintenance::Node::OUTCOME_UNKNOWN) continue;
    if (!truth_.IsSettled(node.name())) return;
    site_.LogChange("maintenance confirm ", node.name());
    site_.Request(calls::Steer(Event::CONFIRM, node.name()));
  }
  if (!operation.maintenance().is_paused() || !random_.OneIn(10)) return;
  site_.LogChange("maintenance resume");
  truth_.rollout->confirmed_at = truth_.now;
  truth_.rollout->agreed_stops.insert(operation.blocked_vm());
  site_.Request(calls::Steer(Event::RESUME));
}

void OperatorWorkload::PauseFencing() { SetFencingPaused(true); }

void OperatorWorkload::SetFencingPaused(bool is_paused) {
  site_.LogChange("cluster fencing ", is_paused ? "--pause" : "--resume");
  site_.cluster().Do(
      calls::Lifecycle("cluster", [&](calls::Body& body) { body.set_pause_fencing(is_paused); }));
  truth_.intent.pauses_fencing = is_paused;
}

void OperatorWorkload::BackUp() {
  site_.history().Log(truth_.now, "backup save");
  backup_ = {truth_.now, site_.cluster().Snapshot(), truth_.intent};
  // A restore keeps the cordons, but the hosts may no longer be empty.
  for (auto& [host, drain] : backup_->intent.drains) drain = {.has_fallback = drain.has_fallback};
}

void OperatorWorkload::Restore() {
  if (!backup_) return;
  site_.LogChange("backup restore, from ", backup_->time, " s");
  ++site_.history().coverage["restores"];
  site_.Restore(backup_->snapshot, backup_->intent);
  backup_.reset();
  may_continue_ = false;
}

// Those that the restored state has not placed anywhere.
void OperatorWorkload::RemoveUnknownGuests() {
  for (const auto& [name, host] : site_.hosts().all()) {
    for (const uint64_t id : view_.Node(name).unknown_vms()) {
      if (host.running.contains(id) && view_.NodeOf(host.running.at(id)).empty())
        site_.KillGuest(name, id);
    }
  }
}

}  // namespace blixard::scheduler::lifecycle::guarantees
