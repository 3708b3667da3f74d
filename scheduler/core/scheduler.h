// Placement of VMs as a whole: nodes, groups, tenants and the choice of a node, for programs that
// decide by themselves. Pure: no clock, thread or file; what it decides follows from its calls.
//
//   Scheduler scheduler;
//   scheduler.AddNode({.name = "rack1-a", .capacity = {...}, .labels = {{"zone", "north"}}});
//   absl::StatusOr<PlacedVm> vm = scheduler.Place({.vm = {.resources = {...}}});
//   ...
//   scheduler.Remove(*vm);
//
// Replicate decisions, not requests. Decisions also depend on learnt state (the request mix, load
// histories, a cursor and a random generator) that cannot be saved, so replicas that each call
// Place diverge after a restart. Make changes on the leader within a Scheduler::Recording, and call
// ApplyChanges on every replica, as examples/cluster_daemon does. Save and Load make snapshots.
#ifndef BLIXARD_SCHEDULER_CORE_SCHEDULER_H_
#define BLIXARD_SCHEDULER_CORE_SCHEDULER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/core/plugin.h"
#include "scheduler/model/custom_score.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/group_name.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/refusal.h"
#include "scheduler/model/scheduler_options.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/operations/evacuation_plan.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/placed_vm.h"
#include "scheduler/state/rule_violations.h"
#include "scheduler/state/spec_table.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxBatch = 1000;

struct PlaceRequest {
  VmSpec vm;
  std::string tenant{};               // empty: "default"
  std::vector<std::string> groups{};  // of which the VM becomes a member; DefineGroup first
  std::string node{};                 // empty: any; else this one, if it will do
  uint32_t until = 0;  // when it is expected to end, in seconds of the caller's clock; 0: not known
  // For Adopt: the GPUs and NUMA cells that the VM has, as in Holding. 0: the scheduler chooses.
  uint16_t devices = 0;
  uint8_t cells = 0;
  uint64_t id = 0;  // the caller's ID of the VM, unique among the placed VMs; 0: none
  // For plug-ins only.
  std::string name{};
  std::vector<Label> labels{};

  VmRequest view() const {
    return {.vm = vm,
            .tenant = tenant,
            .groups = groups,
            .node = node,
            .until = until,
            .name = name,
            .labels = labels};
  }

  friend bool operator==(const PlaceRequest&, const PlaceRequest&) = default;
};

// The arguments of Scheduler::DefineGroup and SetGroupRules.
struct GroupSpec {
  std::string name{};
  std::vector<GroupRule> rules{};

  friend bool operator==(const GroupSpec&, const GroupSpec&) = default;
};

struct VmConfig;  // scheduler/core/vm_config.h

struct PlaceConfigOptions {
  uint64_t id = 0;     // as PlaceRequest::id
  uint32_t now_s = 0;  // on the clock of PlaceRequest::until; VmConfig::lifetime_s counts from it
};

// "0 of 2 nodes fit: insufficient vCPU (2); closest to fitting: rack1-a"
std::string Describe(const Refusal& refusal, const Fleet& fleet);
absl::string_view MisfitName(Misfit misfit);

// Every method that takes a stale handle or move changes nothing, and returns kNotFound if it
// returns a status. Not thread-safe.
class Scheduler {
 public:
  explicit Scheduler(uint64_t seed = 1);  // sets no work budget
  explicit Scheduler(const SchedulerOptions& options);
  ~Scheduler();

  // A copy has the same VMs and plug-ins, and makes the same decisions. The handles and plans that
  // exist so far are valid in both, and later ones only where they were made. O(nodes + VMs).
  Scheduler(const Scheduler& other);
  Scheduler& operator=(const Scheduler& other);

  // As Fleet's. An update replaces the whole spec, but keeps the cordon unless `cordoned` is set.
  absl::StatusOr<NodeId> AddNode(const NodeSpec& node);
  absl::Status UpdateNode(const NodeSpec& node);
  absl::Status ReconfigureNode(const NodeSpec& node);
  absl::Status RemoveNode(NodeId node);
  std::vector<NodeId> ListNodes() const;  // sorted by name; fleet() describes them
  // Does nothing if the node does not exist.
  void SetCordoned(NodeId node, bool cordoned);
  // Marks a dead node, which gets no VMs. The mark survives updates, and unlike a cordon it does
  // not shrink the failover reserve. kNotFound.
  absl::Status SetUnavailable(NodeId node, bool unavailable);

  // What the host's CPU offers, e.g. {"avx2", "aes"}. None means unknown, which restricts nothing.
  // Its VMs keep theirs; see VmOptions. kNotFound; kInvalidArgument.
  absl::Status SetCpuFeatures(NodeId node, absl::Span<const std::string> features);

  // As Fleet's. fleet().pools() shows their use.
  absl::Status SetPool(const PoolSpec& pool);
  absl::Status RemovePool(absl::string_view name);

  // Keeps this share of the vCPUs and memory of the uncordoned nodes free of new VMs and growth.
  // Moves and PlanFailover may use it. kInvalidArgument above 90.
  absl::Status SetFailoverReserve(uint32_t percent);

  // A group named "tenant:name" admits only the VMs of that tenant. Other groups are shared.
  absl::Status DefineGroup(absl::string_view name, std::vector<GroupRule> rules);
  // The members stay, even if they violate the new rules.
  absl::Status SetGroupRules(absl::string_view name, std::vector<GroupRule> rules);
  std::vector<GroupSpec> ListGroups() const;  // sorted by name
  std::vector<RuleViolation> FindViolations() const;
  absl::Status RemoveGroup(absl::string_view name);
  // A default TenantQuota limits nothing. Assign the fields of its `amounts` one by one: a new
  // TenantAmounts has 0 for each field that you omit.
  absl::Status SetQuota(absl::string_view tenant, TenantQuota quota);

  // kAlreadyExists (the ID); kFailedPrecondition (a plug-in failed);
  // kInvalidArgument, kNotFound (a group, pool or node), kResourceExhausted: the tenant's quota, or
  // no node will do; the message counts the reasons, and Explain gives them as numbers.
  absl::StatusOr<PlacedVm> Place(const PlaceRequest& request);
  // Place for a VmConfig, which may return to its pool afterwards. In steady state, a successful
  // call does not allocate. The VM's size is `config.resources` or `config.spec.resources`;
  // kInvalidArgument if both are set and differ.
  absl::StatusOr<PlacedVm> PlaceConfig(const VmConfig& config,
                                       const PlaceConfigOptions& options = {});

  // At most kMaxBatch at once, in their order, each with its own result. None of them when fewer
  // than `at_least` can be placed; the error is then that of the first that could not.
  // Other orders and domains are tried first, and the error says so if that search gave up.
  // VMs beyond the work budget get kAborted.
  absl::StatusOr<std::vector<absl::StatusOr<PlacedVm>>> PlaceMany(
      absl::Span<const PlaceRequest> requests, size_t at_least = 0);

  // A VM that runs on `request.node` already, whether there is room or not.
  absl::StatusOr<PlacedVm> Adopt(const PlaceRequest& request);

  absl::Status TryRemove(const PlacedVm& vm);
  void Remove(const PlacedVm& vm) { TryRemove(vm).IgnoreError(); }

  // The VM becomes another, on its node. kResourceExhausted, with everything as before, when there
  // is no room or quota for the amounts that grow. It keeps its NUMA cells and GPUs where it can,
  // and its storage pool unless `to` names another or has local disks.
  absl::Status Change(PlacedVm& vm, const VmSpec& to);
  // Like Change, but also replaces the VM's groups. The node must satisfy the groups that it joins
  // and the constraints that it gains.
  absl::Status Update(PlacedVm& vm, const VmSpec& to, absl::Span<const std::string> groups);

  std::vector<PlacedVm> ListVms() const;  // by slot
  // The VMs on the node. Does not scan the others.
  std::vector<PlacedVm> VmsOn(NodeId node) const;
  // The current handle of a VM, by its PlaceRequest::id, or by the slot that a plan names. O(1).
  std::optional<PlacedVm> FindById(uint64_t id) const;
  std::optional<PlacedVm> FindBySlot(uint64_t slot) const;

  // Queries. They change neither the state nor any later decision.
  //
  // DryRun returns what PlaceMany would decide.
  absl::StatusOr<std::vector<absl::StatusOr<Holding>>> DryRun(
      absl::Span<const PlaceRequest> requests, size_t at_least = 0);
  // Find returns the node that Place would choose, ignoring quota, or why no node fits.
  struct Choice {
    NodeId node = kNoNode;
    Refusal refusal{};
  };
  absl::StatusOr<Choice> Find(const VmRequest& request);
  absl::StatusOr<Refusal> Explain(const PlaceRequest& request);
  absl::StatusOr<NodeVerdict> ExplainNode(const PlaceRequest& request, NodeId node);
  struct NodeScore {
    NodeId node = kNoNode;
    float score = 0;  // lower is better
  };
  // The node that Place would choose comes first, and the others follow by score.
  absl::StatusOr<std::vector<NodeScore>> BestNodes(const PlaceRequest& request, size_t count);
  absl::StatusOr<std::vector<ScorePiece>> ScorePieces(const PlaceRequest& request, NodeId node);
  // How many more such VMs would find a place, up to `at_most`.
  absl::StatusOr<size_t> CountThatFit(const PlaceRequest& request, size_t at_most);

  // Operations. Plans identify a VM by its PlacedVm::slot, which is reused after Remove, and have
  // its handle beside it.
  struct VmOptions {
    int32_t priority = 0;
    bool is_preemptible = false;
    bool is_pinned = false;
    EvictionStrategy eviction = EvictionStrategy::kMigrate;  // rebalancing moves only kMigrate
    bool is_stopped = false;                                 // it moves without a live migration
    bool can_migrate_live = true;
    // Those that the running guest was started with. It migrates only to nodes that have them all.
    // A VM takes its node's when it is placed or adopted, when a move restarts it, and when
    // SetOptions clears `is_stopped` without changing them. Otherwise SetOptions without features
    // keeps them. To run a baseline CPU model, state its features after each start.
    std::vector<std::string> cpu_features{};
    // Lets PlanMigration and BeginMoves move a VM with local disks. Confirming the move clears it.
    bool disks_moved = false;

    friend bool operator==(const VmOptions&, const VmOptions&) = default;
  };
  absl::Status SetOptions(const PlacedVm& vm, const VmOptions& options);

  // Everything that is booked for one VM, by name, for a log entry or a snapshot.
  struct VmRecord {
    PlaceRequest request{};  // `node`, `devices` and `cells` are those that the VM has
    // The same for the target of a move in flight. The node is empty if there is none.
    std::string target_node{};
    uint16_t target_devices = 0;
    uint8_t target_cells = 0;
    VmOptions options{};
    bool restarts = false;  // as in Move; ignored without a target

    friend bool operator==(const VmRecord&, const VmRecord&) = default;
  };
  // Overwrites `record` and reuses its memory, so it does not allocate for a VM like the last one.
  absl::Status GetRecord(const PlacedVm& vm, VmRecord& record) const;
  // Books exactly the record: no rule, quota, capacity or default pool applies, and no cell, GPU or
  // CPU feature is chosen. In steady state, it does not allocate. Add the nodes, pools and groups
  // first.
  // kNotFound: one of those; kAlreadyExists: the ID; kFailedPrecondition: a node lacks the cells,
  // GPUs or extended resources; kInvalidArgument.
  absl::StatusOr<PlacedVm> Restore(const VmRecord& record);

  // Writes the nodes with their CPU features, the pools, groups and quotas, the failover reserve,
  // and the record of every VM, but no learnt state. Equal bookings give equal bytes, in whatever
  // order they were made. The bytes have a version and a checksum, and later releases read them.
  // `write` gets them in pieces of about 64 KiB, and must not change the scheduler.
  // Any error of `write`.
  absl::Status Save(absl::FunctionRef<absl::Status(absl::string_view bytes)> write) const;
  // Replaces all that Save writes, and resets the learnt state, including SetPlacementLoad. The
  // options and plug-ins stay. Earlier handles, plans and NodeIds become invalid. `read` fills the
  // front of `into` and returns the number of bytes, or 0 at the end of the input. It is asked for
  // nothing beyond the save, so your own data may follow. An error changes nothing.
  // kUnimplemented: a newer release wrote the save.
  // kDataLoss: the input is truncated, damaged or not a save.
  // kFailedPrecondition: a Recording is open.
  // Any error of `read`.
  absl::Status Load(absl::FunctionRef<absl::StatusOr<size_t>(absl::Span<char> into)> read);

  // Gets each change of a VM, in their order, once all have taken effect. `before` is null for a
  // new VM, and `after` for a removed one. It must not change the scheduler.
  using OnVm = absl::FunctionRef<void(const VmRecord* before, const VmRecord* after)>;

  // Records every change of what Save writes, by any method but Load and assignment:
  //
  //   Scheduler::Recording recording(leader);
  //   absl::Status status = leader.Place(request).status();  // any calls
  //   status.Update(recording.Encode(entry));                // for ApplyChanges on the replicas
  //   if (status.ok()) recording.Commit();
  //
  // Its destructor rolls back what was not committed. Earlier handles, plans, NodeIds and load
  // histories survive that, and what the scheduler has learnt stays. After a rollback or
  // ApplyChanges, read a handle's other fields again with FindBySlot. Recordings nest: only the
  // innermost may commit, and an outer one can still roll that back. Assigning to the scheduler
  // while one is open is a fatal error.
  //
  // In steady state, a recorded placement does not allocate. The first Recording or ApplyChanges
  // after Load, or after a change without a Recording, costs O(nodes + VMs).
  class Recording {
   public:
    explicit Recording(Scheduler& scheduler);  // which must outlive it
    Recording(const Recording&) = delete;
    Recording& operator=(const Recording&) = delete;
    ~Recording();

    // Appends the changes since the start or the last Commit. The bytes have a version, a length
    // and a checksum, and later releases read them. kOutOfRange above 4 GiB.
    absl::Status Encode(std::string& out) const;
    // Keeps those changes, and goes on recording.
    void Commit(std::optional<OnVm> on_vm = std::nullopt);

   private:
    Scheduler& scheduler_;
    uint64_t digest_;     // of the state that a rollback restores
    size_t first_entry_;  // in the journal
    const size_t depth_;
  };
  // Books the changes at the front of `in`, and removes their bytes from it. It chooses nothing,
  // and a changed VM keeps its handle and load history. In steady state, a placement does not
  // allocate. An error changes nothing.
  // kFailedPrecondition: Save would not write what it wrote where the changes began.
  // kUnimplemented: a newer release wrote the bytes.
  // kInvalidArgument: they hold a value of another type.
  // kDataLoss: they are truncated or damaged.
  absl::Status ApplyChanges(absl::string_view& in, std::optional<OnVm> on_vm = std::nullopt);

  // Adds to the VM's history, for RebalanceGoal::kLoad and SetPlacementLoad. kInvalidArgument: the
  // sample is implausible.
  absl::Status RecordLoad(const PlacedVm& vm, uint32_t interval, const LoadSample& sample);
  // Makes placement and the plans of migrations, drains and failovers prefer nodes that stay below
  // the threshold, by the histories as they are now. Call it again in each interval, or with
  // nullopt to turn it off. They then take no node past 100 % of its measured memory. O(VMs).
  // kInvalidArgument.
  absl::Status SetPlacementLoad(const std::optional<LoadOptions>& options);

  // Planning changes nothing, and treats moving VMs as pinned. PlanRebalance and PlanFailover cost
  // at least O(VMs); the others visit only the VMs to move and those that affinity ties to them.
  //
  // PlanMigration returns one step, with other VMs if affinity demands it. kResourceExhausted: no
  // destination; kFailedPrecondition: a VM is pinned; kNotFound.
  absl::StatusOr<std::vector<Move>> PlanMigration(const PlacedVm& vm, NodeId to = kNoNode);
  // Cordon the node before running the plan. A VM that is moving from or to it is a blocker.
  absl::StatusOr<DrainPlan> PlanDrain(NodeId node);
  // A VM that cannot leave by its own strategy gets `fallback`.
  absl::StatusOr<DrainPlan> PlanDrain(NodeId node, EvictionStrategy fallback);
  absl::StatusOr<RebalancePlan> PlanRebalance(const RebalanceOptions& options);
  // Plans the loss of each value of a node label, or of each node if `label` is empty.
  std::vector<DomainLoss> PlanFailover(absl::string_view label);
  // Restarts the VMs of dead nodes where PlanFailover would put them. Fence the nodes and call
  // SetUnavailable before running the plan, whose steps may all be in flight at once. If it has
  // `interrupted` moves, end them and plan again. It leaves out the VMs that are already restarting
  // on live nodes. kNotFound; kFailedPrecondition: a plug-in failed.
  absl::StatusOr<RecoveryPlan> PlanRecovery(absl::Span<const NodeId> nodes);

  // Checks one step of a plan again (see FirstStep), and books its targets too. Returns the moves
  // with their final cells and GPUs. Errors: as PlanMigration.
  absl::StatusOr<std::vector<Move>> BeginMoves(absl::Span<const Move> step);
  // Release the source or the target of such a move. Until then Change and Update fail, and Remove
  // releases both. Older handles stay usable, but show the old node.
  absl::StatusOr<PlacedVm> ConfirmMove(const Move& move);
  absl::Status AbortMove(const Move& move);
  // The VM's move in flight, for those two, e.g. on a new leader. `reason` and `with_previous` are
  // not booked, so they have their defaults.
  std::optional<Move> FindMove(const PlacedVm& vm) const;
  std::vector<Move> ListMoves() const;  // all such moves, by slot

  // Places all of `gang` or none, and removes preemptible VMs of lower priority if necessary.
  // `allowances` limits the victims of the named groups. Errors: as PlaceMany.
  struct Preempted {
    std::vector<PlacedVm> placed{};
    std::vector<PlacedVm> victims{};  // already removed
  };
  absl::StatusOr<Preempted> Preempt(absl::Span<const PlaceRequest> gang, int32_t priority,
                                    const std::map<std::string, uint32_t>& allowances = {});

  // What Preempt would do now. Changes nothing.
  struct PreemptionPlan {
    std::vector<Holding> holdings{};  // one per VM of the gang
    std::vector<PlacedVm> victims{};
  };
  absl::StatusOr<PreemptionPlan> PlanPreemption(
      absl::Span<const PlaceRequest> gang, int32_t priority,
      const std::map<std::string, uint32_t>& allowances = {});

  // kInvalidArgument: see Plugin and kMaxPlugins.
  absl::Status AddPlugin(Plugin plugin);
  // Drops the cached results of all plug-ins. Call it when other data that they read has changed.
  void RefreshPlugins();
  // An unnamed score. Its exceptions pass through the call, which then has changed nothing.
  void AddScore(CustomScore score);

  // The memory of the index and the caches; see SchedulerOptions.
  size_t ComputeCacheBytes() const;

  // Both references stay valid as long as the scheduler, also across Load and assignment.
  const Fleet& fleet() const;
  const TenantTable& tenants() const;
  const VmSpec& spec(const PlacedVm& vm) const;

 private:
  friend struct SchedulerAccess;  // scheduler_access.h
  struct Parts;

  std::unique_ptr<Parts> parts_;
};

// How many nodes like this one `count` such VMs need, if they have them to themselves. Pools are
// ignored.
absl::StatusOr<size_t> CountNodesFor(const NodeSpec& node, const VmSpec& vm, size_t count);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_SCHEDULER_H_
