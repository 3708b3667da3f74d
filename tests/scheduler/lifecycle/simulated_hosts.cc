#include "tests/scheduler/lifecycle/simulated_hosts.h"

#include <algorithm>
#include <functional>

#include "glog/logging.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/replicated/format/entry_codec.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/cold_starts.h"

namespace blixard::scheduler::lifecycle {

void SimulatedHosts::Run(Host& host, uint64_t vm, const std::string& name) {
  for (const auto& [other_name, other] : hosts_) {
    CHECK(!other.running.contains(vm) || name.starts_with("risky"))
        << "VM " << name << " already runs on " << other_name;
  }
  host.running[vm] = name;
  host.departed.erase(vm);
}

// Returns whether the guest was running.
bool SimulatedHosts::Stop(const GuestOnHost& guest) {
  if (hosts_.at(guest.host).running.erase(guest.id) == 0) return false;
  if (environment_ != nullptr) environment_->Stop(guest);
  return true;
}

std::string SimulatedHosts::CpuOf(const std::string& host) const {
  return installed_.contains(host) ? installed_.at(host).cpu_features() : "";
}

// The hypervisors finish a transfer without the agents.
void SimulatedHosts::Transfer(Host& host) {
  std::erase_if(host.sending, [&](const auto& transfer) {
    if (host.stalls_transfers || Delays()) return false;
    if (host.sent_seconds[transfer.first]++ <
        transfer_seconds_ * host.sizes[transfer.first].vcpu_milli / 1000)
      return false;
    host.sent_seconds.erase(transfer.first);
    if (!hosts_.contains(transfer.second)) return true;  // a node without an agent receives nothing
    Host& target = hosts_.at(transfer.second);
    if (!target.has_joined || target.fails_transfers || !host.running.contains(transfer.first))
      return true;
    const std::string cpu = host.cpus[transfer.first];
    if (!FindMissingCpuFeature({.guest = cpu, .host = CpuOf(transfer.second)}).empty()) {
      incompatible_transfers_ += !host.running[transfer.first].starts_with("risky");
      return true;
    }
    if (environment_ != nullptr &&
        !environment_->Receive({transfer.second, transfer.first, host.running[transfer.first]}))
      return true;
    target.cpus[transfer.first] = cpu;
    const std::string name = host.running.extract(transfer.first).mapped();
    Run(target, transfer.first, name);
    if (!host.keeps_sent_guests) host.departed.insert(transfer.first);
    if (host.keeps_sent_guests) host.running[transfer.first] = name;
    target.sizes[transfer.first] = host.sizes[transfer.first];
    ++transfers_;
    return true;
  });
}

void SimulatedHosts::List(const std::string& name, Host& host,
                          const PlacementStateMachine& replica) {
  Host::Agent& agent = host.agent;
  replica.Read([&](const ClusterState& state, raft::LogIndex index) {
    if (index < agent.listed_at || (index == agent.listed_at && agent.assignments)) return;
    const NodeId node = state.ledger().fleet().Find(name);
    const bool is_lost = host.position && IsLostPosition(state.lifecycle(), index, *host.position);
    if (is_lost || !CheckIncarnation(state.lifecycle(), node, agent.incarnation).ok() ||
        (state.lifecycle().node(node).checks_owner() && MustJoinAgain(state, node))) {
      agent = {};
      return;
    }
    if (host.sends_position) {
      host.position = PositionOf(state.lifecycle(), index);
      if (OwesColdStartReport(state.lifecycle(), state.lifecycle().node(node)))
        agent.acknowledged.erase(0);
    }
    agent.listed_at = index;
    agent.assignments = ListAssignments(state, node);
    agent.expected.clear();
    for (const Assignment& each : *agent.assignments) {
      const auto vm = static_cast<uint64_t>(each.vm.id);
      if (state.lifecycle().vm(vm).observed() == stored::VM_RUNNING) agent.expected.insert(vm);
      for (const uint64_t hold : IdsOf(state.lifecycle().index().shrinks_by_vm, vm))
        agent.shrinks[vm] = hold;
    }
  });
}

void SimulatedHosts::Install(const std::string& host, const std::string& name, bool prepares) {
  using Record = stored::HostRecord;
  installed_[host].set_capabilities(Record::PROGRAMS | Record::MAC_PREFIX | Record::RESTART_POLICY |
                                    Record::HUGE_PAGES);
  Record::Template& added = *installed_[host].add_templates();
  added.set_name(name);
  added.set_prepares(prepares);
  added.set_releases(true);
}

void SimulatedHosts::AddStatus(const std::string& name, calls::Body& body) {
  if (!installed_.contains(name)) return;
  *body.mutable_host() = installed_[name];
  body.set_host_problem(hosts_[name].problem);
}

stored::VmState SimulatedHosts::Execute(const std::string& name, Host& host,
                                        const Assignment& assignment) {
  const auto vm = static_cast<uint64_t>(assignment.vm.id);
  const auto is_first_attempt = [&] {
    return std::exchange(host.attempted[vm], assignment.generation) != assignment.generation;
  };
  const std::string vm_name(assignment.vm.name.view());
  if (assignment.action != Action::kSend) host.sending.erase(vm);
  if (assignment.removal == stored::Hold::RELEASE && installed_.contains(name)) {
    for (const auto& [other_name, other] : hosts_)
      CHECK(!other.running.contains(vm))
          << "releasing " << vm_name << ", which runs on " << other_name;
    if (is_first_attempt()) {
      host.details[vm].set_released(
          !host.fails_releases &&
          (environment_ == nullptr || environment_->Release({name, vm, vm_name})));
      if (host.details[vm].released()) releases_[vm_name].push_back(name);
    }
    return host.details[vm].released() ? stored::VM_STOPPED : stored::VM_FAILED;
  }
  if (assignment.removal == stored::Hold::SUPERSEDED && installed_.contains(name) &&
      Stop({name, vm, vm_name}))
    host.details[vm].set_exit(calls::Body::Report::Guest::ABORTED);
  switch (assignment.action) {
    case Action::kRun:
      // As in GuestReconciler::NoteDeparture. A transfer can outlast a restore.
      if (host.agent.expected.contains(vm) && host.departed.contains(vm))
        return stored::VM_UNSPECIFIED;
      // As in GuestReconciler::Run, a missing guest that was running has failed.
      if (const bool may_start = !host.agent.expected.contains(vm) ||
                                 (host.autostarts_guests && !host.attempted.contains(vm));
          is_first_attempt() && !host.running.contains(vm) && may_start) {
        ++starts_[vm_name];
        host.sizes[vm] = assignment.vm.resources;
        host.gpus[vm] = assignment.vm.devices;
        if (StoredNeeds(assignment.vm.resources, assignment.vm.needs).vm.huge_page_mib != 0)
          host.sizes[vm].memory_mib = 1;
        host.cpus[vm] = UsesBaselineCpu(vm_name) && !CpuOf(name).empty() ? "base" : CpuOf(name);
        if (!host.fails_starts &&
            (environment_ == nullptr || environment_->Start({name, vm, vm_name})))
          Run(host, vm, vm_name);
      }
      return host.running.contains(vm) ? stored::VM_RUNNING : stored::VM_FAILED;
    case Action::kSend:
      if (!host.running.contains(vm)) return stored::VM_STOPPED;
      if (is_first_attempt()) host.sending[vm] = assignment.peer;
      return host.sending.contains(vm) ? stored::VM_MIGRATING : stored::VM_FAILED;
    case Action::kReceive: {
      host.gpus[vm] = assignment.vm.devices;
      // The target of a guest named "watched..." also reports during the transfer: its failure, as
      // any agent may, and its arrival, as an agent that has just restarted does.
      if (!vm_name.starts_with("watched")) return stored::VM_MIGRATING;
      const bool fails = host.fails_transfers && hosts_.at(assignment.peer).sending.contains(vm);
      return fails || host.running.contains(vm) ? stored::VM_FAILED : stored::VM_MIGRATING;
    }
    case Action::kStop:
    case Action::kDelete:
      if (host.stalls_stops && host.running.contains(vm)) return stored::VM_STOPPING;
      if (Stop({name, vm, vm_name}) && installed_.contains(name))
        host.ended_shrinks[vm] = host.agent.shrinks[vm];
      break;
    case Action::kObserve:
      break;
  }
  return host.running.contains(vm) ? stored::VM_RUNNING : stored::VM_STOPPED;
}

std::optional<Call> SimulatedHosts::Reconcile(const std::string& name, Host& host) {
  Host::Agent& agent = host.agent;
  const bool may_send = --agent.timeout <= 0 && host.is_connected;
  if (agent.incarnation == 0 && may_send)
    return calls::Lifecycle(name, [&](calls::Body& body) {
      body.set_join("");
      if (installed_.contains(name)) body.set_boot_id(host.boot_id);
      body.set_host_id(host.host_id);
      if (host.position) *body.mutable_position() = *host.position;
      body.set_checks_owner(installed_.contains(name));
      AddStatus(name, body);
    });
  if (!agent.assignments) return std::nullopt;
  Host::Agent::Reports states = {{0, {}}};
  const bool is_healthy = host.problem.empty() || !installed_.contains(name);
  for (const Assignment& each : *agent.assignments) {
    states[static_cast<uint64_t>(each.vm.id)] = {
        each.generation, is_healthy ? Execute(name, host, each) : stored::VM_UNSPECIFIED};
  }
  calls::Body status;
  AddStatus(name, status);
  for (const auto& [vm, details] : host.details) *status.mutable_report()->add_guests() = details;
  states[0].first = std::hash<std::string>()(status.SerializeAsString());
  std::vector<uint64_t> unknown;
  std::map<uint64_t, std::string> seen = host.running;
  seen.emplace(host.claimed_vm, "");
  // A hypervisor lists an incoming guest from the start of its transfer.
  for (const auto& [source_name, source] : hosts_) {
    for (const auto& [vm, target] : source.sending) {
      if (target == name) seen.emplace(vm, "");
    }
  }
  for (const auto& [vm, vm_name] : seen) {
    if (states.contains(vm)) continue;
    unknown.push_back(vm);
    states[0].first = states[0].first * 1'000'003 + vm;
  }
  const bool sends_unknown =
      installed_.contains(name) &&
      std::ranges::any_of(unknown, [&](uint64_t vm) { return host.sending.contains(vm); });
  states[0].first += sends_unknown;
  if (!may_send || (agent.request == 0 && std::ranges::includes(agent.acknowledged, states)))
    return std::nullopt;
  agent.in_flight = states;
  return calls::Lifecycle(name, [&](calls::Body& body) {
    calls::Body::Report& report = *body.mutable_report();
    if (host.position) *body.mutable_position() = *host.position;
    report.set_incarnation(agent.incarnation);
    report.set_sequence(sequence_ + 1);
    report.set_complete(is_healthy && !sends_unknown);
    AddStatus(name, body);
    report.mutable_unknown_vms()->Add(unknown.begin(), unknown.end());
    for (const auto& [vm, definition] : host.definitions) {
      if (!states.contains(vm)) *report.add_unknown_guests() = definition;
    }
    for (const auto& [vm, state] : states) {
      if (vm == 0 ||
          (agent.request == 0 && agent.acknowledged[vm] == state && !host.details.contains(vm)))
        continue;
      calls::Body::Report::Guest& guest = *report.add_guests();
      if (host.details.contains(vm)) guest = host.details[vm];
      if (host.definitions.contains(vm)) guest.mutable_status();
      guest.set_vm(vm);
      guest.set_generation(state.first);
      guest.set_state(state.second);
      if (state.second == stored::VM_FAILED && host.running.contains(vm) &&
          host.running[vm].starts_with("watched"))
        guest.set_message("the guest is already active on the target");
      if (!installed_.contains(name) || !host.running.contains(vm) || host.cpus[vm].empty())
        continue;
      report.add_cpus(host.cpus[vm]);
      guest.set_cpu(report.cpus_size());
    }
  });
}

std::vector<std::string> SimulatedHosts::Step(const PlacementStateMachine& replica,
                                              LifecycleDriver& driver, LifecycleDriver::Time now) {
  constexpr int kTimeoutSeconds = 4;
  std::vector<std::string> requests;
  for (auto& [name, host] : hosts_) {
    if (host.reboot_seconds > 0 && --host.reboot_seconds == 0) host.is_on = true;
    if (!host.is_on) continue;
    Transfer(host);
    if (host.is_connected && host.agent.incarnation != 0) {
      driver.Heartbeat(name, host.agent.incarnation, now).IgnoreError();
      if (!Delays()) List(name, host, replica);
    }
    if (const std::optional<Call> call = Delays() ? std::nullopt : Reconcile(name, host)) {
      host.agent.request = ++sequence_;
      host.agent.timeout = kTimeoutSeconds;
      requests.push_back(call->Encode({kClientId, sequence_}));
    }
  }
  return requests;
}

void SimulatedHosts::OnCommitted(raft::LogIndex index, absl::string_view entry) {
  if (!HoldsDecisions(entry)) return;
  EntryReader reader(entry);
  stored::EntryHeader header;
  CHECK(reader.Next(header));
  for (stored::Decision decision; reader.HasNext() && reader.Next(decision);) {
    if (decision.client_id() != kClientId ||
        static_cast<OutcomeCode>(decision.code()) != OutcomeCode::kOk)
      continue;
    Host& host = hosts_.at(decision.name());
    Host::Agent& agent = host.agent;
    if (decision.sequence() != agent.request) continue;
    if (agent.incarnation == 0) agent = {.incarnation = decision.vm_id(), .listed_at = index};
    host.has_joined = true;
    agent.acknowledged = agent.in_flight;
    agent.request = agent.timeout = 0;
  }
}

void SimulatedHosts::CheckChangedVms(const ClusterState& state) const {
  std::map<std::string, TenantAmounts> least;
  std::string tenant;
  for (uint32_t slot = state.vms().NextTaken(0); slot != VmTable::kNoSlot;
       slot = state.vms().NextTaken(slot + 1)) {
    const Vm& vm = state.vms().at(slot);
    const auto id = static_cast<uint64_t>(vm.placement.id);
    const auto host = hosts_.find(std::string(state.ledger().fleet().name(vm.placement.node)));
    Resources running;
    if (host != hosts_.end() && host->second.running.contains(id)) {
      running = host->second.sizes.at(id);
      if (const auto gpus = host->second.gpus.find(id); gpus != host->second.gpus.end())
        CHECK_EQ(gpus->second & ~vm.placement.devices, 0) << vm.name.view() << " has lost a GPU";
    }
    state.texts().Read(vm.texts.tenant, tenant);
    least[tenant].vcpu_milli += std::max(running.vcpu_milli, vm.placement.resources.vcpu_milli);
    least[tenant].memory_mib += std::max(running.memory_mib, vm.placement.resources.memory_mib);
  }
  if (state.level() < kOldestLevel) return;
  for (const auto& [name, amounts] : least) {
    const TenantAmounts& used = state.ledger().tenants().Find(name)->used;
    CHECK_LE(amounts.vcpu_milli, used.vcpu_milli) << "the quota of tenant " << name;
    CHECK_LE(amounts.memory_mib, used.memory_mib) << "the quota of tenant " << name;
  }
}

void SimulatedHosts::CheckBookings(const ClusterState& state) const {
  CheckChangedVms(state);
  const Fleet& fleet = state.ledger().fleet();
  for (const auto& [name, host] : hosts_) {
    for (const auto& [vm, hold] : host.ended_shrinks) {
      CHECK(!host.running.contains(vm) || !state.lifecycle().Has(RecordKind::kHold, hold) ||
            state.lifecycle().cluster().generation_base() > hold)
          << host.running.at(vm) << " has restarted, but its former size is still booked";
    }
    Resources running;
    for (const auto& [vm, vm_name] : host.running) running = running + host.sizes.at(vm);
    if (running == Resources{}) continue;
    const Resources booked = fleet.view(fleet.Find(name)).used;
    CHECK_LE(running.vcpu_milli, booked.vcpu_milli) << name;
    CHECK_LE(running.memory_mib, booked.memory_mib) << name;
  }
}

std::vector<std::string> SimulatedHosts::HostsOf(const std::string& vm) const {
  std::vector<std::string> names;
  for (const auto& [name, host] : hosts_) {
    if (std::ranges::any_of(host.running, [&](const auto& guest) { return guest.second == vm; }))
      names.push_back(name);
  }
  return names;
}

void SimulatedHosts::ReportLoad(const LoadClock& clock, LoadStore& loads) const {
  for (const auto& [name, host] : hosts_) {
    for (const auto& [vm, vm_name] : host.running) {
      if (!host.is_connected || !host.reports_load || !demands_.contains(vm_name)) continue;
      const Resources& size = host.sizes.at(vm);
      const auto& [cpu_milli, memory_mib] = demands_.at(vm_name);
      const int32_t demand = std::min(cpu_milli, static_cast<int32_t>(size.vcpu_milli));
      CHECK(loads.Record(clock, VmId{vm}, size, {.cpu_milli = {demand}, .memory_mib = memory_mib})
                .ok());
    }
  }
}

void SimulatedHosts::Maintain(const std::string& host, uint64_t operation) {
  constexpr int kRebootSeconds = 12;
  CHECK(maintained_by_.emplace(host, operation).second) << "the command ran twice for " << host;
  for (const auto& [vm, name] : hosts_.at(host).running)
    CHECK(name.starts_with("risky")) << "rebooting " << host << ", which runs " << name;
  maintained_.push_back(host);
  if (environment_ != nullptr) return environment_->StartCommand(host);
  hosts_.at(host).PowerOff();
  hosts_.at(host).reboot_seconds = kRebootSeconds;
}

CommandState SimulatedHosts::PollCommand(const std::string& host) const {
  if (environment_ != nullptr) return environment_->PollCommand(host);
  return hosts_.at(host).reboot_seconds > 0 ? CommandState::kRunning : CommandState::kSucceeded;
}

}  // namespace blixard::scheduler::lifecycle
