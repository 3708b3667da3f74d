#include "tests/scheduler/guarantees/ground_truth.h"

#include <algorithm>
#include <string>
#include <vector>

namespace blixard::scheduler::lifecycle::guarantees {

int GroundTruth::HealthyFrom(const std::string& host) const {
  const HostTruth& each = hosts.at(host);
  return std::max({each.off_until, each.agent_dead_until, each.refused_until, each.shut_out_until,
                   each.partitioned_until, each.storage_lost_until, each.templates_lost_until,
                   each.fence_fails_until, each.damaged_until, each.reboot_at,
                   each.command_ends_at});
}

bool GroundTruth::IsSettled(const std::string& host) const {
  return std::min({now - HealthyFrom(host), hosts.at(host).heard_seconds, leader_seconds}) >=
         kReactionSeconds;
}

bool GroundTruth::IsOverdue(const std::string& host) const {
  const HostTruth& each = hosts.at(host);
  return std::min({each.unheard_seconds, now - each.heartbeat_at, leader_seconds}) >
         kLeaseSeconds + 3;
}

bool GroundTruth::HasDamage(const std::string& host, Damage damage) const {
  const HostTruth& each = hosts.at(host);
  return now >= each.reboot_at && now < each.damaged_until && each.damage == damage;
}

bool GroundTruth::HasLostTemplates(const std::string& host) const {
  return now < hosts.at(host).templates_lost_until || HasDamage(host, Damage::kTemplates);
}

bool GroundTruth::HasLostStorage(const std::string& host) const {
  return now < hosts.at(host).storage_lost_until;
}

bool GroundTruth::RunsReplica(const std::string& host) const {
  const HostTruth& each = hosts.at(host);
  return !each.replica.empty() && now >= std::max(each.off_until, each.partitioned_until);
}

int GroundTruth::CountLostReplicas() const {
  int lost = 0;
  for (const auto& [name, host] : hosts) lost += !host.replica.empty() && !RunsReplica(name);
  return lost;
}

bool GroundTruth::IsInRollout(const std::string& host) const {
  return rollout.has_value() && rollout->hosts.contains(host);
}

bool GroundTruth::IsUnderMaintenance(const std::string& host) const {
  return intent.drains.contains(host) || IsInRollout(host);
}

bool GroundTruth::ShouldRun(const std::string& vm) const {
  const auto found = intent.should_run.find(vm);
  return found != intent.should_run.end() && found->second;
}

bool GroundTruth::IsRunning(const std::string& vm) const {
  return guests.at(vm).state == GuestTruth::State::kRunning;
}

bool GroundTruth::IsServing(const std::string& vm) const {
  const GuestTruth& guest = guests.at(vm);
  return guest.state == GuestTruth::State::kRunning && now >= guest.booted_at &&
         !HasLostStorage(guest.host);
}

std::vector<std::string> GroundTruth::GuestsOn(const std::string& host) const {
  std::vector<std::string> names;
  for (const auto& [vm, guest] : guests) {
    if (guest.state == GuestTruth::State::kRunning && guest.host == host) names.push_back(vm);
  }
  return names;
}

const std::string& GroundTruth::DiskLocation(const std::string& vm, const std::string& host) const {
  return specs.at(vm).local_disks ? host : hosts.at(host).storage;
}

bool GroundTruth::IsCompatible(const std::string& vm, const std::string& host) const {
  const std::string& last = guests.at(vm).host;
  return hosts.at(host).templates.contains(specs.at(vm).template_name) &&
         (last.empty() || DiskLocation(vm, last) == DiskLocation(vm, host));
}

}  // namespace blixard::scheduler::lifecycle::guarantees
