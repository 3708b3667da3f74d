// What is really the case in a simulated cluster, and what its users have asked for. The simulator
// records it as it acts, and never derives it from the replicated state. Times are virtual seconds.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_GROUND_TRUTH_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_GROUND_TRUTH_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/scheduler/guarantees/name_map.h"
#include "tests/scheduler/lifecycle/calls.h"

namespace blixard::scheduler::lifecycle::guarantees {

inline constexpr int kLeaseSeconds = 10;
inline constexpr int kRecoveryHoldSeconds = 120;
// Enough for an agent to list its assignments, act and report, despite its random delays.
inline constexpr int kReactionSeconds = 20;
// Its members are anti-affine, and its disruption budget is 1.
inline constexpr char kBudgetedGroup[] = "apart";

// The prefix of anti-affine groups with two members and no budget.
inline constexpr char kPairGroups[] = "pair";
// A group with required affinity, and the prefix of further ones.
inline constexpr char kTiedGroups[] = "together";
// A node without an agent, and its rack. It is not among the hosts.
inline constexpr char kImportedNode[] = "imported";

// What a bad patch breaks.
enum class Damage : uint8_t { kNone, kHypervisor, kCpuFeature, kTemplates };

struct HostTruth {
  uint32_t vcpus = 0;
  std::string rack{};
  std::string storage{};  // the shared storage that it reaches
  std::string cpu{};
  std::set<std::string> templates{};
  std::string replica{};  // the ID of the replica that it runs, if any

  // Each fault lasts until its time.
  int off_until = 0;
  int agent_dead_until = 0;
  int partitioned_until = 0;
  int refused_until = 0;   // by a replica that knows which node it is
  int shut_out_until = 0;  // by an overloaded or empty replica
  int storage_lost_until = 0;
  int templates_lost_until = 0;
  int fence_fails_until = 0;
  int damaged_until = 0;
  Damage damage = Damage::kNone;

  // The latest maintenance command.
  int reboot_at = 0;
  int command_ends_at = 0;
  bool command_fails = false;

  int heartbeat_at = 0;  // its latest, also if the agent then had to join again
  // Consecutive seconds with and without a heartbeat. Those without a leader count as neither.
  int heard_seconds = 0;
  int unheard_seconds = 0;
  int silent_seconds = 0;  // those of them in which the cluster could have heard it
};

// The current or latest guest of a VM.
struct GuestTruth {
  enum class State : uint8_t { kNeverRan, kRunning, kStopped, kCrashed, kLostWithHost };

  State state = State::kNeverRan;
  std::string host{};
  int booted_at = 0;  // from then on, it serves its users
};

struct Disk {
  std::string owner{};     // a VM's name; the simulator never reuses one
  std::string location{};  // a shared storage, or the host of a local disk
};

// The acknowledged requests that are still in force. A restore rolls them back.
struct Intent {
  struct Drain {
    uint64_t operation = 0;
    bool has_fallback = false;
    bool has_succeeded = false;  // the operator was told that the host is safe to power off
  };

  NameMap<bool> should_run{};  // by VM; deleted ones are absent
  NameMap<Drain> drains{};     // by host, until the operator uncordons it
  bool pauses_fencing = false;
  std::set<std::string> protected_vms{};
  std::set<std::string> abandoned_vms{};  // bound for the imported node, and yet to be deleted
  std::set<uint64_t> kept_disks{};        // by the ID of the deleted VM
};

struct RolloutTruth {
  uint64_t operation = 0;
  calls::Rollout request{};
  std::set<std::string> hosts{};
  std::set<std::string> agreed_stops{};  // VMs
  int confirmed_at = 0;                  // when the operator started or last resumed it
  // How its command behaves.
  Damage patch = Damage::kNone;
  std::string failing_host{};
  bool returns_before_reboot = false;
};

struct GroundTruth {
  bool IsOn(const std::string& host) const { return now >= hosts.at(host).off_until; }
  // When its last fault, reboot or command ends.
  int HealthyFrom(const std::string& host) const;
  // Whether it has no fault, and the cluster has had time to learn that.
  bool IsSettled(const std::string& host) const;
  // Whether the current leader has not heard it for well over a lease.
  bool IsOverdue(const std::string& host) const;
  bool HasDamage(const std::string& host, Damage damage) const;
  bool HasLostTemplates(const std::string& host) const;
  bool HasLostStorage(const std::string& host) const;
  bool RunsReplica(const std::string& host) const;  // and the others can reach it
  int CountLostReplicas() const;
  bool IsInRollout(const std::string& host) const;
  bool IsUnderMaintenance(const std::string& host) const;  // drained, or in the rollout

  bool ShouldRun(const std::string& vm) const;
  bool IsRunning(const std::string& vm) const;
  // Running, booted, and not paused by I/O errors.
  bool IsServing(const std::string& vm) const;
  std::vector<std::string> GuestsOn(const std::string& host) const;
  // Where the host looks for the VM's disk.
  const std::string& DiskLocation(const std::string& vm, const std::string& host) const;
  // Whether the host is set up with the VM's template, and reaches its disk if it has one.
  bool IsCompatible(const std::string& vm, const std::string& host) const;

  int now = 0;
  int leader_seconds = 0;  // how long the current leader has served; 0 without one
  // Faults of replicas that may shut out any agent.
  int overloaded_until = 0;
  int bursts_until = 0;  // brief overloads, less than two leases apart
  int empty_replica_until = 0;
  int deaf_at = -kLeaseSeconds;  // the last second with one of them
  // Requests, faults and plans of the balancer: what no prediction can foresee.
  int changes = 0;
  int changed_at = 0;
  NameMap<HostTruth> hosts{};
  // Both have every VM that was ever requested.
  NameMap<Wish> specs{};
  NameMap<GuestTruth> guests{};
  std::map<uint64_t, Disk> disks{};     // by the VM ID in their path
  std::set<std::string> deleted_vms{};  // also in a history that a restore has discarded
  std::set<uint64_t> released_disks{};  // likewise, the kept ones whose release was requested
  Intent intent{};
  std::optional<RolloutTruth> rollout{};  // the one in progress
};

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_GROUND_TRUTH_H_
