// Hosts whose agents follow the contract of lifecycle::Action. They know where guests really run,
// and CHECK that none runs twice unless its name starts with "risky".
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SIMULATED_HOSTS_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SIMULATED_HOSTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"
#include "scheduler/replicated/leader/load_store.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "tests/scheduler/lifecycle/calls.h"
#include "tests/scheduler/lifecycle/host_environment.h"

namespace blixard::scheduler::lifecycle {

struct Host {
  // What a crash of the agent loses.
  struct Agent {
    uint64_t incarnation = 0;
    raft::LogIndex listed_at{};
    std::optional<std::vector<Assignment>> assignments{};
    std::set<uint64_t> expected{};           // the assigned VMs that count as running
    std::map<uint64_t, uint64_t> shrinks{};  // their holds, by VM ID
    // The generation and state by VM. The entry for 0 stands for the unknown guests.
    using Reports = std::map<uint64_t, std::pair<uint64_t, stored::VmState>>;
    Reports acknowledged{};
    Reports in_flight{};
    uint64_t request = 0;  // the sequence number in flight
    int timeout = 0;
  };

  bool is_on = true;
  bool is_connected = true;
  bool has_joined = false;  // since it was powered on
  bool reports_load = true;
  bool autostarts_guests = true;  // after a reboot, those that were running
  bool fails_starts = false;
  bool stalls_stops = false;
  bool fails_transfers = false;               // incoming ones
  bool stalls_transfers = false;              // outgoing ones
  std::map<uint64_t, std::string> running{};  // names by VM ID
  std::map<uint64_t, Resources> sizes{};      // by VM ID, as of each guest's start
  std::map<uint64_t, std::string> cpus{};     // likewise
  std::map<uint64_t, uint16_t> gpus{};        // likewise, or as of its arrival
  std::set<uint64_t> departed{};              // VMs whose last guest here was migrated away
  uint64_t claimed_vm = 0;                    // reported as unknown, although it does not run here
  std::map<uint64_t, std::string> sending{};  // targets by VM ID
  std::map<uint64_t, uint32_t> sent_seconds{};  // likewise
  int reboot_seconds = 0;                       // left of a maintenance command, while it is off
  std::map<uint64_t, uint64_t> attempted{};     // the generation of the last start or transfer
  bool fails_releases = false;
  bool keeps_sent_guests = false;  // as when the link breaks at the end of a transfer
  std::string problem{};           // its agent then neither acts nor reports on guests
  std::map<uint64_t, calls::Body::Report::Guest> details{};  // by VM ID; added to each report
  Agent agent{};
  uint64_t boot_id = 1;
  // By VM ID: the holds of shrinks whose guests the agent has stopped.
  std::map<uint64_t, uint64_t> ended_shrinks{};
  std::string host_id{};  // that its agent joins with
  // By VM ID. The agent describes those without an assignment, and has a status for the others.
  std::map<uint64_t, stored::UnknownGuest> definitions{};
  std::optional<stored::Position> position{};  // of its agent's last listing
  bool sends_position = true;

  void PowerOff() {
    Host off = {.is_on = false, .boot_id = boot_id + 1, .host_id = host_id};
    off.autostarts_guests = autostarts_guests;
    *this = off;
  }
  void Repair() {
    is_on = is_connected = reports_load = true;
    reboot_seconds = 0;
    claimed_vm = 0;
    problem.clear();
    fails_releases = false;
    fails_starts = stalls_stops = fails_transfers = stalls_transfers = false;
  }
};

class SimulatedHosts {
 public:
  static constexpr uint64_t kClientId = 0xa9e47;

  // With a seed, hosts delay their work at random.
  explicit SimulatedHosts(std::optional<uint64_t> seed = std::nullopt)
      : is_slow_(seed.has_value()), random_(seed.value_or(0)) {}

  std::map<std::string, Host>& all() { return hosts_; }
  Host& operator[](const std::string& name) { return hosts_[name]; }

  // It must outlive the hosts. Without one, only the faults of Host make a step fail.
  void set_environment(HostEnvironment& environment) { environment_ = &environment; }
  HostEnvironment* environment() const { return environment_; }

  // Makes the host's agent one that reports its status, with this template and every capability.
  void Install(const std::string& host, const std::string& name, bool prepares = false);
  // For a host with such an agent. A guest gets all of its host's features, unless its name ends in
  // an odd digit; then it gets only "base".
  void SetCpu(const std::string& host, const std::string& features) {
    installed_.at(host).set_cpu_features(features);
  }
  static bool UsesBaselineCpu(const std::string& vm) {
    return absl::string_view("13579").find(vm.back()) != std::string::npos;
  }
  // Of the template that was installed last.
  void AddLiteralMac(const std::string& host, const std::string& mac) {
    installed_.at(host).mutable_templates()->rbegin()->add_literal_macs(mac);
  }
  // Likewise. The names must be sorted.
  void PermitOnly(const std::string& host, const std::vector<std::string>& tenants) {
    installed_.at(host).mutable_templates()->rbegin()->mutable_tenants()->Assign(tenants.begin(),
                                                                                 tenants.end());
  }
  void SetLowSpace(const std::string& host, const std::string& text) {
    installed_.at(host).set_low_space(text);
  }
  void RemoveTemplates(const std::string& host) { installed_[host].clear_templates(); }
  void Downgrade(const std::string& host) {
    installed_.erase(host);
    hosts_[host].agent = {};
  }
  // A transfer takes this long for each vCPU.
  void SetTransferSeconds(uint32_t seconds) { transfer_seconds_ = seconds; }

  // A guest without a demand is not measured.
  void SetDemand(const std::string& vm, int32_t cpu_milli,
                 std::optional<uint32_t> memory_mib = {}) {
    demands_[vm] = {cpu_milli, memory_mib};
  }
  // As the connected agents do once per interval.
  void ReportLoad(const LoadClock& clock, LoadStore& loads) const;

  // Reboots the host for a rolling maintenance. CHECKs that it runs no guest, and that the
  // operation has not done so before.
  void Maintain(const std::string& host, uint64_t operation);
  CommandState PollCommand(const std::string& host) const;
  const std::vector<std::string>& maintained() const { return maintained_; }

  // The hosts that have released the VM's disks. They CHECK that it runs nowhere.
  const std::vector<std::string>& releases(const std::string& vm) { return releases_[vm]; }

  // Lets each host work for a second, against a replica that may be behind. Returns their requests.
  std::vector<std::string> Step(const PlacementStateMachine& replica, LifecycleDriver& driver,
                                LifecycleDriver::Time now);
  // Delivers the responses in a committed entry.
  void OnCommitted(raft::LogIndex index, absl::string_view entry);

  // CHECKs that each node has booked at least what its host runs, that no change has taken a
  // guest's GPUs or its share of the quota, and that the hold of a shrink does not outlive its
  // guest.
  void CheckBookings(const ClusterState& state) const;

  std::vector<std::string> HostsOf(const std::string& vm) const;
  int starts(const std::string& vm) { return starts_[vm]; }
  uint64_t transfers() const { return transfers_; }
  // Those that failed because the target lacks a CPU feature.
  uint64_t incompatible_transfers() const { return incompatible_transfers_; }

 private:
  bool Delays() { return is_slow_ && random_.Below(4) == 0; }
  void Run(Host& host, uint64_t vm, const std::string& name);
  bool Stop(const GuestOnHost& guest);
  std::string CpuOf(const std::string& host) const;
  void Transfer(Host& host);
  void List(const std::string& name, Host& host, const PlacementStateMachine& replica);
  stored::VmState Execute(const std::string& name, Host& host, const Assignment& assignment);
  void AddStatus(const std::string& name, calls::Body& body);
  void CheckChangedVms(const ClusterState& state) const;
  std::optional<Call> Reconcile(const std::string& name, Host& host);

  const bool is_slow_;
  memory::SplitMix random_;
  HostEnvironment* environment_ = nullptr;
  std::map<std::string, Host> hosts_;
  std::map<std::string, stored::HostRecord> installed_;
  std::map<std::string, std::vector<std::string>> releases_;
  std::map<std::string, int> starts_;
  uint64_t transfers_ = 0;
  uint32_t transfer_seconds_ = 0;
  std::map<std::string, std::pair<int32_t, std::optional<uint32_t>>> demands_;
  std::vector<std::string> maintained_;
  std::set<std::pair<std::string, uint64_t>> maintained_by_;
  uint64_t incompatible_transfers_ = 0;
  uint64_t sequence_ = 0;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SIMULATED_HOSTS_H_
