#include "tests/scheduler/guarantees/faults.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

// Around a lease, long enough for a recovery, or longer than every bound.
int AnyDuration(Random& random) {
  if (random.OneIn(3)) return random.Between(2, 3 * kLeaseSeconds);
  return random.OneIn(6) ? random.Between(350, 450) : random.Between(60, 150);
}

void BreakAnyHost(Site& site, Random& random, int HostTruth::* until, absl::string_view what) {
  GroundTruth& truth = site.truth();
  const std::string host = random.Pick(truth.hosts).first;
  const int seconds = AnyDuration(random);
  truth.hosts.at(host).*until = truth.now + seconds;
  site.LogChange("fault: ", host, " loses its ", what, " for ", seconds, " s");
}

void KillAgent(Site& site, Random& random) {
  BreakAnyHost(site, random, &HostTruth::agent_dead_until, "agent");
}

void PartitionHost(Site& site, Random& random) {
  BreakAnyHost(site, random, &HostTruth::partitioned_until, "network");
}

void ExpireCertificate(Site& site, Random& random) {
  BreakAnyHost(site, random, &HostTruth::refused_until, "valid certificate");
}

void ShutOutAgent(Site& site, Random& random) {
  GroundTruth& truth = site.truth();
  const bool is_empty = random.OneIn(2);
  site.LogChange("fault: a replica is ", is_empty ? "on an empty volume" : "overloaded");
  BreakAnyHost(site, random, &HostTruth::shut_out_until, "place at that replica");
  int& until = is_empty ? truth.empty_replica_until : truth.overloaded_until;
  for (const auto& [name, host] : truth.hosts) until = std::max(until, host.shut_out_until);
}

void OverloadInBursts(Site& site, Random& random) {
  const int seconds = random.Between(100, 450);
  site.truth().bursts_until = site.truth().now + seconds;
  site.LogChange("fault: brief overloads recur for ", seconds, " s");
}

void LoseStorage(Site& site, Random& random) {
  BreakAnyHost(site, random, &HostTruth::storage_lost_until, "storage");
}

void LoseTemplates(Site& site, Random& random) {
  BreakAnyHost(site, random, &HostTruth::templates_lost_until, "templates");
}

void LoseBmc(Site& site, Random& random) {
  BreakAnyHost(site, random, &HostTruth::fence_fails_until, "BMC");
}

void LosePower(Site& site, Random& random) {
  const auto [first, chosen] = random.Pick(site.truth().hosts);
  const bool is_rack = random.OneIn(4);
  const bool is_promised =
      site.IsAtRest() &&
      site.view().AbsorbsLoss(is_rack ? "rack" : "", is_rack ? chosen.rack : first);
  const int seconds = AnyDuration(random);
  Promise promise = {.kind = Promise::Kind::kFailover};
  for (const auto& [name, host] : site.truth().hosts) {
    if (is_rack ? host.rack != chosen.rack : name != first) continue;
    site.LogChange("fault: ", name, " loses its power for ", seconds, " s");
    site.PowerOff(name, seconds);
    promise.hosts.insert(name);
  }
  if (is_promised) site.Rely(promise);
}

void CrashGuest(Site& site, Random& random) {
  const std::string host = random.Pick(site.truth().hosts).first;
  if (!site.hosts()[host].running.empty())
    site.KillGuest(host, random.Pick(site.hosts()[host].running).first);
}

void StopReplicas(Site& site, Random& random) {
  const int seconds = random.Between(1, 5 * kLeaseSeconds);
  site.LogChange("fault: the replicas are down for ", seconds, " s");
  site.LoseLeader(seconds);
}

}  // namespace

std::vector<Fault> ListFaults() {
  return {LosePower,  LosePower,     LosePower,         LosePower,     KillAgent,
          KillAgent,  PartitionHost, LoseStorage,       LoseTemplates, LoseBmc,
          CrashGuest, StopReplicas,  ExpireCertificate, ShutOutAgent,  OverloadInBursts};
}

}  // namespace blixard::scheduler::lifecycle::guarantees
