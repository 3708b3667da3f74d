#include "tests/scheduler/guarantees/site.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "glog/logging.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"

namespace blixard::scheduler::lifecycle::guarantees {

Site::Site(NameMap<HostTruth> hosts, Random& random, History& history)
    : random_(random), history_(history), truth_{.hosts = std::move(hosts)} {
  hosts_.set_environment(*this);
  for (const auto& [name, host] : truth_.hosts) {
    NodeSpec node = {.name = name,
                     .capacity = Size(host.vcpus),
                     .labels = {{"rack", host.rack}, {"storage", host.storage}}};
    if (!host.replica.empty())
      node.labels.insert(node.labels.begin(), {std::string(kReplicaLabel), host.replica});
    cluster_.Do(calls::AddNode(node));
    hosts_[name].autostarts_guests = host.rack == "0";
    Log(name, ": ", host.vcpus, " vCPUs (", host.cpu, "), rack ", host.rack, ", ", host.storage,
        ", templates ", absl::StrJoin(host.templates, ","),
        host.replica.empty() ? "" : ", replica ", host.replica);
  }
  if (history_.prints_events) checks_.push_back(MakeStatusLog({truth_, view_, history_}));
  for (const auto make : {MakeDiskCheck, MakeFenceCheck, MakeStopCheck, MakeMaintenanceCheck,
                          MakeRecoveryCheck, MakeHeldRoomCheck, MakePredictionCheck,
                          MakeProblemsCheck, MakeWaitCheck, MakeEventsCheck, MakeProtectionCheck})
    checks_.push_back(make({truth_, view_, history_}));
  checks_.push_back(MakeSmallClusterCheck({truth_, view_, history_}));
  cluster_.Observe([this] {
    AbandonImportedVms();
    Notify(&Check::OnEntry);
  });
}

// The guarantees cover only nodes with an agent. The owner of the other one deletes what it gets.
void Site::AbandonImportedVms() {
  if (!view_.HasNode(kImportedNode)) return;
  for (const auto& [vm, should_run] : NameMap<bool>(truth_.intent.should_run)) {
    const std::string& node = view_.NodeOf(vm);
    if (node.empty() || (node != kImportedNode && view_.Status(vm).target != kImportedNode))
      continue;
    LogChange(vm, " goes to the node without an agent");
    Notify(&Check::OnLastResort, vm);
    truth_.intent.should_run.erase(vm);
    truth_.intent.protected_vms.erase(vm);
    truth_.intent.abandoned_vms.insert(vm);
    truth_.deleted_vms.insert(vm);
  }
}

void Site::DeleteAbandonedVms() {
  for (const std::string& vm : std::set(truth_.intent.abandoned_vms)) {
    LogChange("vm delete ", vm);
    if (!Request(calls::SetProtected(vm, false)) || Request(calls::Delete(vm))) {
      truth_.intent.abandoned_vms.erase(vm);
    } else if (view_.Status(vm).observed == stored::VM_MIGRATING) {
      Request(calls::Abort(vm));
    }
  }
}

void Site::Tick() {
  ++truth_.now;
  for (const auto& [name, host] : truth_.hosts) ApplyFaults(name);
  if (!UpdateLeader()) return cluster_.Sleep(1);
  ReportRefusals();
  const auto sends_heartbeats = [&](const std::string& name) {
    return hosts_[name].is_connected && hosts_[name].agent.incarnation != 0;
  };
  for (auto& [name, host] : truth_.hosts) {
    if (sends_heartbeats(name)) host.heartbeat_at = truth_.now;
  }
  cluster_.Wait(1);
  for (auto& [name, host] : truth_.hosts) {
    const bool is_heard = sends_heartbeats(name);
    if (is_heard && host.unheard_seconds > kLeaseSeconds) Log(name, " is back");
    host.heard_seconds = is_heard ? host.heard_seconds + 1 : 0;
    host.unheard_seconds = is_heard ? 0 : host.unheard_seconds + 1;
    host.silent_seconds =
        is_heard || IsRefused(name) ? 0 : host.silent_seconds + (truth_.deaf_at != truth_.now);
  }
  const uint64_t balancing = view_.FindBalancerOperation();
  if (std::exchange(balancing_, balancing) != balancing && balancing != 0) {
    LogChange("the balancer starts moving VMs");
    ++history_.coverage["plans of the balancer"];
  }
  DeleteAbandonedVms();
  RunFenceCommand();
  view_.TimeSteps();
  Notify(&Check::OnSecond);
}

void Site::ApplyFaults(const std::string& name) {
  constexpr uint32_t kIoError = 2;  // GuestStatus.Pause in the API
  const int now = truth_.now;
  if (now > truth_.HealthyFrom(name) + 1) return;
  const HostTruth& faults = truth_.hosts.at(name);
  if (now == faults.reboot_at) {
    Log(name, " reboots");
    Notify(&Check::OnMaintenanceReboot, name);
    const int seconds =
        faults.command_ends_at > now ? faults.command_ends_at - now : random_.Between(5, 15);
    PowerOff(name, faults.command_fails ? random_.Between(60, 600) : seconds);
  }
  Host& host = hosts_[name];
  host.is_on = truth_.IsOn(name);
  host.is_connected = now >= std::max({faults.agent_dead_until, faults.partitioned_until,
                                       faults.refused_until, faults.shut_out_until});
  if (now < faults.agent_dead_until) host.agent = {};
  for (auto& [id, details] : host.details) details.mutable_status()->clear_pause();
  if (truth_.HasLostStorage(name)) {
    for (const auto& [id, vm] : host.running)
      host.details[id].mutable_status()->set_pause(kIoError);
  }
  hosts_.RemoveTemplates(name);
  if (!truth_.HasLostTemplates(name)) {
    for (const std::string& each : faults.templates) hosts_.Install(name, each);
  }
  hosts_.SetCpu(name, truth_.HasDamage(name, Damage::kCpuFeature) ? "base" : faults.cpu);
}

bool Site::IsRefused(const std::string& name) const {
  const HostTruth& host = truth_.hosts.at(name);
  return truth_.now < host.refused_until &&
         truth_.now >= std::max({host.off_until, host.agent_dead_until, host.partitioned_until});
}

// As the replicas' reports, and the leader's polls of the members.
void Site::ReportRefusals() {
  const int now = truth_.now;
  // The cluster's clock has yet to advance to this second.
  const LifecycleDriver::Time refused_at = cluster_.now() + std::chrono::seconds(1);
  for (const auto& [name, host] : truth_.hosts) {
    if (IsRefused(name)) cluster_.leases().OnRefusal(name, "replica 2 refuses it", refused_at);
  }
  const bool is_overloaded = now < truth_.overloaded_until ||
                             (now < truth_.bursts_until && now % (3 * kLeaseSeconds / 2) == 0);
  if (is_overloaded) cluster_.RefuseAgent("");
  std::vector<raft::ReplicaId> unreporting;
  if (now < truth_.empty_replica_until) unreporting.push_back(raft::ReplicaId{4});  // a learner
  for (int poll = 0; poll < 2; ++poll) cluster_.leases().OnAnswers(unreporting);
  if (is_overloaded || !unreporting.empty()) truth_.deaf_at = now;
}

// Returns whether there is a leader in this second.
bool Site::UpdateLeader() {
  const bool has_quorum = truth_.CountLostReplicas() < 2;
  const bool transfers = std::exchange(transfers_leadership_, false);
  if (has_leader() &&
      (!has_quorum || transfers || (!leader_host_.empty() && !truth_.RunsReplica(leader_host_))))
    LoseLeader(transfers ? 0 : random_.Between(1, 3));
  if (!has_leader()) {
    if (!has_quorum || truth_.now < election_at_) return false;
    std::vector<std::string> candidates;
    for (const auto& [name, host] : truth_.hosts) {
      if (truth_.RunsReplica(name) && name != leader_host_) candidates.push_back(name);
    }
    if (!candidates.empty()) leader_host_ = random_.Pick(candidates);
    Log("a leader is elected", leader_host_.empty() ? "" : " on ", leader_host_);
    cluster_.Elect();
  }
  ++truth_.leader_seconds;
  return true;
}

void Site::LoseLeader(int seconds) {
  if (has_leader()) Log("the leader is lost");
  truth_.leader_seconds = 0;
  election_at_ = std::max(election_at_, truth_.now + seconds);
  fence_.reset();
}

// As ControllerThreads::FenceNext: one command at a time, which ends with the leadership.
void Site::RunFenceCommand() {
  if (!fence_) {
    const std::optional<LifecycleDriver::FenceTarget> target = cluster_.NextToFence();
    if (!target) return;
    Notify(&Check::OnFenceCommand, target->node);
    fence_ = {.target = *target, .ends_at = truth_.now + random_.Between(0, 2)};
  }
  if (truth_.now < fence_->ends_at) return;
  const auto [host, incarnation] = std::exchange(fence_, std::nullopt)->target;
  if (truth_.now < truth_.hosts.at(host).fence_fails_until) {
    Log("the fence command fails for ", host);
    cluster_.Do(calls::FailFence(host, incarnation));
    return;
  }
  Log("the fence command powers off ", host);
  PowerOff(host, random_.Between(10, 120));
  if (host == leader_host_ || truth_.CountLostReplicas() > 1)
    return LoseLeader(random_.Between(1, 3));
  cluster_.Try(calls::AutoFence(host, incarnation));
}

std::optional<uint64_t> Site::Request(const Call& call) {
  CHECK(has_leader());
  const TestCluster::Reply reply = cluster_.Try(call);
  if (reply.code == OutcomeCode::kOk) return reply.id;
  Log("refused: ", OutcomeCodeName(reply.code), " ", reply.message);
  return std::nullopt;
}

bool Site::IsAtRest() const {
  if (truth_.now < std::max(truth_.bursts_until, truth_.deaf_at + kLeaseSeconds)) return false;
  return truth_.now - truth_.changed_at >= kReactionSeconds && !view_.HasWorkInProgress() &&
         std::ranges::all_of(truth_.hosts,
                             [&](const auto& host) { return truth_.IsSettled(host.first); }) &&
         std::ranges::all_of(truth_.intent.should_run, [&](const auto& entry) {
           const auto& [vm, should_run] = entry;
           const std::string& node = view_.NodeOf(vm);
           return truth_.IsRunning(vm) ? should_run && node == truth_.guests.at(vm).host
                                       : !should_run || node.empty() || view_.Status(vm).is_parked;
         });
}

void Site::PowerOff(const std::string& host, int seconds) {
  for (const std::string& vm : truth_.GuestsOn(host))
    truth_.guests.at(vm).state = GuestTruth::State::kLostWithHost;
  const auto details = hosts_[host].details;
  hosts_[host].PowerOff();
  // Domains outlast a reboot, which matters to a restore only for local disks. Their removal is
  // left to the disk simulation.
  for (const auto& [id, report] : details) {
    if (report.has_status() && (!truth_.disks.contains(id) || truth_.disks.at(id).location == host))
      hosts_[host].details[id].mutable_status();
  }
  // A reboot that was scheduled does not survive this.
  if (HostTruth& each = truth_.hosts.at(host); !each.command_fails)
    each.reboot_at = std::min(each.reboot_at, truth_.now);
  int& off_until = truth_.hosts.at(host).off_until;
  off_until = std::max(off_until, truth_.now + seconds);
}

void Site::KillGuest(const std::string& host, uint64_t id) {
  const auto guest = hosts_[host].running.extract(id);
  if (guest.empty()) return;
  LogChange(guest.mapped(), " is killed on ", host);
  truth_.guests.at(guest.mapped()).state = GuestTruth::State::kCrashed;
}

void Site::Restore(const std::string& snapshot, Intent intent) {
  cluster_.RestoreBackup(snapshot);
  cluster_.AllowOverfullNodes();
  truth_.intent = std::move(intent);
  truth_.rollout.reset();
  LoseLeader(random_.Between(1, 3 * kLeaseSeconds));
  Notify(&Check::OnRestore);
}

bool Site::Admit(const GuestOnHost& guest, absl::string_view verb) {
  const auto& [host, id, vm] = guest;
  const std::string& location = truth_.DiskLocation(vm, host);
  const bool succeeds =
      truth_.hosts.at(host).templates.contains(truth_.specs.at(vm).template_name) &&
      (!truth_.disks.contains(id) || truth_.disks.at(id).location == location) &&
      !truth_.HasLostTemplates(host) && !truth_.HasLostStorage(host) &&
      !truth_.HasDamage(host, Damage::kHypervisor);
  Log(host, succeeds ? " " : " fails to ", verb, succeeds ? "s " : " ", vm);
  Notify(&Check::OnArrival, guest, succeeds);
  if (!succeeds) return false;
  hosts_[host].details[id].mutable_status()->Clear();  // its reports then have a status
  truth_.disks.try_emplace(id, Disk{.owner = vm, .location = location});
  truth_.guests.at(vm).state = GuestTruth::State::kRunning;
  truth_.guests.at(vm).host = host;
  return true;
}

bool Site::Start(const GuestOnHost& guest) {
  if (!Admit(guest, "start")) return false;
  // Some programs report nothing, and some images exceed the request. Nodes have no disk capacity.
  if (guest.id % 4 != 0) {
    hosts_[guest.host].details[guest.id].mutable_disks()->set_size_gib(
        truth_.specs.at(guest.vm).local_disks ? 0 : guest.id % 4);
  }
  truth_.guests.at(guest.vm).booted_at = truth_.now + random_.Between(3, 25);
  return true;
}

bool Site::Receive(const GuestOnHost& guest) {
  const auto is_cut_off = [&](const std::string& host) {
    return truth_.now < truth_.hosts.at(host).partitioned_until;
  };
  return !is_cut_off(guest.host) && !is_cut_off(truth_.guests.at(guest.vm).host) &&
         Admit(guest, "receive");
}

// Like the shipped program, it succeeds if it finds no disk.
bool Site::Release(const GuestOnHost& guest) {
  if (truth_.HasLostStorage(guest.host) || truth_.HasLostTemplates(guest.host)) return false;
  Log(guest.host, " releases the disk of ", guest.vm);
  Notify(&Check::OnRelease, guest);
  const auto disk = truth_.disks.find(guest.id);
  if (disk != truth_.disks.end() &&
      disk->second.location == truth_.DiskLocation(guest.vm, guest.host))
    truth_.disks.erase(disk);
  return true;
}

void Site::Stop(const GuestOnHost& guest) {
  Log(guest.host, " stops ", guest.vm);
  Notify(&Check::OnStop, guest);
  truth_.guests.at(guest.vm).state = GuestTruth::State::kStopped;
}

void Site::StartCommand(const std::string& name) {
  CHECK(truth_.IsInRollout(name)) << name << " is not part of a rollout";
  Log("the maintenance command starts for ", name);
  Notify(&Check::OnMaintenanceCommand, name);
  const RolloutTruth& rollout = *truth_.rollout;
  HostTruth& host = truth_.hosts.at(name);
  const bool is_reachable = truth_.now >= std::max(host.off_until, host.partitioned_until);
  host.command_fails = !is_reachable || name == rollout.failing_host;
  const bool returns_early = rollout.returns_before_reboot && !host.command_fails;
  host.command_ends_at = truth_.now + (returns_early ? 1 : random_.Between(8, 35));
  if (!is_reachable) return;
  host.reboot_at = truth_.now + (returns_early ? random_.Between(2, 15) : 1);
  if (returns_early && random_.OneIn(2)) hosts_[name].agent = {};  // the patch restarts it
  host.damage = rollout.patch;
  if (rollout.patch != Damage::kNone) host.damaged_until = truth_.now + random_.Between(100, 300);
}

CommandState Site::PollCommand(const std::string& name) const {
  const HostTruth& host = truth_.hosts.at(name);
  if (truth_.now < host.command_ends_at) return CommandState::kRunning;
  return host.command_fails ? CommandState::kFailed : CommandState::kSucceeded;
}

Replicas Site::ListReplicas() const {
  Replicas replicas;
  for (const auto& [name, host] : truth_.hosts) {
    if (host.replica.empty()) continue;
    replicas.insert(name == leader_host_ ? replicas.begin() : replicas.end(),
                    {.id = host.replica, .is_reachable = truth_.RunsReplica(name)});
  }
  return replicas;
}

void Site::TransferLeadership() {
  transfers_leadership_ = std::ranges::all_of(
      truth_.hosts, [&](const auto& host) { return truth_.now > host.second.command_ends_at; });
}

}  // namespace blixard::scheduler::lifecycle::guarantees
