// The nodes of a cluster with everything that placement asks of them, and what is left on each.
// Whether a VM fits a node is decided here and nowhere else.
//
// Deterministic: the same calls in the same order give the same ids, amounts, cells and devices.
// Amounts of one node are 32-bit numbers. Copyable. Not thread-safe.
#ifndef BLIXARD_SCHEDULER_STATE_FLEET_H_
#define BLIXARD_SCHEDULER_STATE_FLEET_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/names.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/node_view.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/change_log.h"
#include "scheduler/state/end_times.h"
#include "scheduler/state/name_numbers.h"
#include "scheduler/state/node_parts.h"
#include "scheduler/state/pooled_name.h"
#include "scheduler/state/pools.h"
#include "scheduler/state/position_index.h"
#include "scheduler/state/profiles.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

// What a choice looks at, in one cache line.
struct alignas(64) NodeRoom {
  static constexpr int32_t kNobody =
      std::numeric_limits<int32_t>::min();  // free vCPU of a row without a node

  RegistrationId registration = kNoRegistration;
  // In the order of kDimensions. Free is promised less what VMs have, and below 0 where a running
  // VM was adopted, or capacity taken away, beyond it: no VM fits then.
  std::array<int32_t, 3> free = {kNobody, 0, 0};
  std::array<int32_t, 3> promised{};
  std::array<float, 3> per_unit{};  // 1 / promised; 0 where nothing is, or the size is unknown
  uint32_t profile = 0;
  uint32_t parts = 0;  // 0: it has none
  uint32_t vms = 0;
  uint32_t version = 0;   // changes with everything above
  bool cordoned = false;  // or unavailable

  bool is_node() const { return free[0] != kNobody; }
  // About how many VMs it has: 0, 1, 2 to 3, 4 to 7, or more.
  static constexpr uint32_t kMostCrowded = 4;
  static uint32_t CrowdOf(uint32_t vms) {
    return std::min(static_cast<uint32_t>(std::bit_width(vms)), kMostCrowded);
  }
  uint32_t crowd() const { return CrowdOf(vms); }
};
static_assert(sizeof(NodeRoom) == 64);

// The allocatable and used amounts of a node and its parts. Use can exceed what is allocatable.
struct NodeUsage {
  struct Cell {
    CellSpec allocatable{};
    CellSpec used{};  // by the VMs that ask for cells
  };
  struct Device {
    std::string model{};
    uint32_t used = 0;  // thousandths
    bool failed = false;
    std::optional<uint32_t> cell{};
  };
  struct Other {
    std::string name{};
    uint32_t allocatable = 0;
    uint32_t used = 0;
    std::vector<uint32_t> used_by_cell{};  // of a CellResource
  };

  Resources allocatable{};  // an unknown disk size is 0
  Resources used{};
  std::vector<Cell> cells{};      // indexed like the bits of a Holding
  std::vector<Device> devices{};  // likewise
  std::vector<Other> others{};
};

class Fleet {
 public:
  static constexpr size_t kMaxNodes = size_t{1} << 20;
  // Models of devices that nodes have; as many named resources.
  static constexpr size_t kMaxNamesOfAKind = NameNumbers::kMax;

  // kInvalidArgument as ValidateNode; kAlreadyExists; kResourceExhausted at a bound. Ids are dense
  // from 1; the lowest free one is given.
  absl::StatusOr<NodeId> AddNode(const NodeSpec& node);
  NodeId next_node_id() const { return IdOfRow(rows_.LowestFree()); }

  // The node of that name becomes as described; its VMs stay, and may then be more than it has room
  // for. kNotFound; kFailedPrecondition when cells or devices change, or a named resource goes,
  // while VMs are on the node.
  absl::Status UpdateNode(const NodeSpec& node);
  // Like UpdateNode, but refuses only what takes something away from a VM: a GPU in use must keep
  // its index and model, an extended resource in use must stay, and the number of cells is fixed
  // while a VM asks for cells. Unchanged cells are scaled to a changed capacity.
  absl::Status ReconfigureNode(NodeSpec node);
  void SetCordoned(NodeId node, bool cordoned);  // CHECKs that it is there
  // Searches treat an unavailable node as cordoned. The mark is not part of the spec and survives
  // updates. O(1). CHECKs that the node exists.
  void SetUnavailable(NodeId node, bool unavailable);
  bool is_unavailable(NodeId node) const { return origins_[RowOf(node)].unavailable; }
  bool is_cordoned(NodeId node) const { return origins_[RowOf(node)].cordoned; }

  // From JoinCpuFeatures. Like the mark above, they are not part of the spec and survive updates.
  void SetCpuFeatures(NodeId node, absl::string_view features);
  absl::string_view cpu_features(size_t row) const { return origins_[row].cpu_features.view(); }
  // The same as a shared string, which is cheap to copy.
  const PooledName& shared_cpu_features(size_t row) const { return origins_[row].cpu_features; }
  bool has_had_cpu_features() const { return has_had_cpu_features_; }  // some node

  // Creates or replaces a pool. Its VMs stay, even if it no longer selects their nodes or has room
  // for them. O(nodes) if the selection changes. kInvalidArgument; kResourceExhausted.
  absl::Status SetPool(const PoolSpec& pool);
  // kNotFound; kFailedPrecondition while it has claims.
  absl::Status RemovePool(absl::string_view name);
  const PoolTable& pools() const { return pools_; }
  absl::Status CheckPoolsExist(const VmSpec& vm) const;  // kNotFound

  // Where a new VM's disk is booked depends on the node that it gets. DeferDisk marks its demand
  // as such, and BindDisk returns the demand on one node; transactions call it. Whoever stores the
  // VM must set VmSpec::storage_pool to the result of FindJoinedPool, unless that is empty.
  void DeferDisk(const VmSpec& vm, Demand& demand) const;
  Demand BindDisk(Demand demand, NodeId node) const;
  absl::string_view FindJoinedPool(const Demand& demand, NodeId node) const;

  // kFailedPrecondition while VMs are on it.
  absl::Status RemoveNode(NodeId node);

  NodeId Find(absl::string_view name) const;  // kNoNode: nobody has the name
  bool Contains(NodeId node) const {
    return RowOf(node) < rooms_.size() && rooms_[RowOf(node)].is_node();
  }
  NodeSpec spec(NodeId node) const;           // as it was given, labels, taints and tenants sorted
  NodeUsage ComputeUsage(NodeId node) const;  // CHECKs that the node exists
  absl::string_view name(NodeId node) const { return origins_[RowOf(node)].name.view(); }
  size_t size() const { return rows_.size(); }
  NodeView view(NodeId node) const;  // CHECKs that it is there; `capacity` as it was given
  RegistrationId registration(NodeId node) const { return rooms_[RowOf(node)].registration; }
  RegistrationId last_registration() const { return last_registration_; }
  NodeId FirstNodeAtOrAfter(NodeId node) const;  // kNoNode: none
  const SlotSet& taken_rows() const { return rows_; }

  // Puts a node back where it stood, with nothing used, as AddNode does. CHECKs that the id is
  // free.
  struct Place {
    NodeId id = kNoNode;
    RegistrationId registration = kNoRegistration;
  };
  absl::Status RestoreNode(const NodeSpec& node, const Place& place);
  // Every registration so far; CHECKs that it covers those of the nodes.
  void RestoreLastRegistration(RegistrationId last);

  // The numbers of what a VM asks for. What no node has gets none and fits nowhere; they change
  // as nodes come and go.
  Demand Count(const VmSpec& vm) const;

  // What a node lacks for a VM of that size: kNone, kVcpu to kDevices, or as CheckParts. O(1).
  // These are the rules of feature level 1, which replicas replay: an overfull disk rejects even a
  // VM without one, and physical sizes do not count.
  Misfit Check(NodeId node, const Demand& demand) const { return CheckRow(RowOf(node), demand); }
  bool HasAmounts(size_t row, const Resources& want) const {
    const std::array<int32_t, 3>& free = rooms_[row].free;
    return free[0] >= static_cast<int32_t>(want.vcpu_milli) &&
           free[1] >= static_cast<int32_t>(want.memory_mib) &&
           free[2] >= static_cast<int32_t>(want.disk_gib);
  }
  Misfit CheckRow(size_t row, const Demand& demand) const {
    const NodeRoom& room = rooms_[row];
    if (room.free[0] < static_cast<int32_t>(demand.resources.vcpu_milli)) return Misfit::kVcpu;
    if (room.free[1] < static_cast<int32_t>(demand.resources.memory_mib)) return Misfit::kMemory;
    if (room.free[2] < static_cast<int32_t>(demand.resources.disk_gib)) return Misfit::kDisk;
    return demand.needs_parts() ? CheckParts(parts(row), demand) : Misfit::kNone;
  }

  // Whether the node has enough free of everything that the VM asks for.
  bool HasRoom(NodeId node, const Demand& demand) const;

  // The node's amount of a dimension of kDimensions, without overcommit and what the host keeps.
  uint32_t physical(size_t row, size_t dimension) const;
  // The most that one VM can get of a dimension of kDimensions, if overcommit makes that less than
  // the allocatable amount. Otherwise kMaxAmount.
  uint32_t physical_limit(size_t row, size_t dimension) const;
  // No node's physical_limit is lower.
  uint32_t least_physical_limit(size_t dimension) const { return least_limits_[dimension]; }

  // The share of the vCPUs and of the memory that new VMs must leave free, summed over the nodes
  // that are not cordoned. An unavailable node counts as full, so that a failure does not shrink
  // the reserve. CHECKs the limit.
  static constexpr uint32_t kMaxFailoverReservePercent = 90;
  void SetFailoverReserve(uint32_t percent);
  uint32_t failover_reserve_percent() const { return reserve_percent_; }
  struct ReserveUse {
    int64_t reserved = 0;
    int64_t free = 0;  // including what is left of the reserve
  };
  ReserveUse failover_reserve(size_t dimension) const {
    return {.reserved = (allocatable_[dimension] * reserve_percent_ + 99) / 100,
            .free = free_[dimension]};
  }

  // Takes room for one VM. CHECKs HasRoom.
  Holding Reserve(NodeId node, const Demand& demand);
  // The same for a VM that runs there already, whether there is room or not: the node needs the
  // parts that the VM has, and its VMs together have at most kMaxAmount of everything.
  bool CanAdopt(NodeId node, const Demand& demand) const;
  Holding Adopt(NodeId node, const Demand& demand);
  // Takes just what a VM had there before.
  void Restore(const Demand& demand, const Holding& holding);
  // Whether a VM with this demand can have had that.
  bool CanRestore(const Demand& demand, const Holding& holding) const;
  // Gives back what one of them took.
  void Release(const Demand& demand, const Holding& holding);

  // When the node is expected to become empty, in seconds of the caller's clock. UINT32_MAX while
  // a VM has no expected end.
  uint32_t expected_end(size_t row) const {
    return ends_.count(row) < rooms_[row].vms ? UINT32_MAX : ends_.latest(row);
  }

  // For choosers. Row i is that of NodeId i + 1; rows() counts also those without a node.
  size_t rows() const { return rooms_.size(); }
  const NodeRoom& room(size_t row) const { return rooms_[row]; }
  const NodeParts& parts(size_t row) const { return parts_[rooms_[row].parts]; }
  bool has_cell_resources() const { return cell_resource_nodes_ > 0; }  // some node
  const ProfileTable& profiles() const { return profiles_; }
  // The labels and taints of a row; none if it has no node.
  ProfileView attributes(size_t row) const {
    return rooms_[row].is_node() ? profiles_.view(rooms_[row].profile) : ProfileView();
  }
  const ChangeLog& log() const { return log_; }            // of rows
  const ChangeLog& spec_log() const { return spec_log_; }  // rows added, updated or removed

  static size_t RowOf(NodeId node) { return static_cast<uint32_t>(node) - 1; }
  static NodeId IdOfRow(size_t row) { return NodeId{static_cast<uint32_t>(row) + 1}; }

 private:
  friend class Ledger;
  friend class Transaction;

  void CountDisk(NodeId node, uint32_t gib, int32_t sign);  // for a DiskBooking

  // What is shown, not looked at.
  struct Origin {
    InlineName name{};
    Resources capacity{};
    Overcommit overcommit{};
    Resources reserved{};
    uint16_t failed_devices = 0;
    bool disk_unknown = false;
    bool cordoned = false;
    bool unavailable = false;
    PooledName cpu_features{};
  };

  enum class UpdateRules : uint8_t { kKeepAllParts, kKeepUsedParts };
  absl::Status Update(const NodeSpec& node, UpdateRules rules);
  absl::Status CheckKeepsAllParts(size_t row, const NodeParts& after) const;
  absl::Status CheckKeepsUsedParts(size_t row, const NodeParts& after) const;
  void AssignDefaultPool(size_t row);
  void CountPools(const VmSpec& vm, Demand& demand) const;
  absl::Status LearnNames(const NodeSpec& node);
  void CountNames(const NodeParts& parts, bool in_use);
  void DropUnusedNames();
  void PutNode(size_t row, const NodeSpec& node, RegistrationId registration);
  NodeParts MakeParts(const NodeSpec& node) const;
  void Describe(size_t row, const NodeSpec& node);
  void SetParts(size_t row, const NodeParts& parts);
  Holding Take(NodeId node, const Demand& demand);
  void TakeJust(const Demand& demand, const Holding& holding);
  void Add(NodeRoom& room, const Resources& resources, int32_t sign);
  void NoteChange(size_t row);
  void Tally(const NodeRoom& room, int64_t sign);

  SlotSet rows_;
  PositionIndex by_name_;
  std::vector<NodeRoom> rooms_;
  std::vector<Origin> origins_;
  SlotSet part_slots_;
  std::vector<NodeParts> parts_ = {NodeParts{}};  // the first is that of nodes without
  ProfileTable profiles_;
  PoolTable pools_;
  NameNumbers models_;
  NameNumbers others_;
  EndTimes ends_;
  std::vector<uint32_t> numa_vms_;  // by row: the VMs that ask for cells or have some
  size_t cell_resource_nodes_ = 0;
  bool has_had_cpu_features_ = false;
  // Of vCPUs and memory, for the failover reserve.
  std::array<int64_t, 2> allocatable_{};
  std::array<int64_t, 2> free_{};
  uint32_t reserve_percent_ = 0;
  std::array<uint32_t, 3> least_limits_ = {kMaxAmount, kMaxAmount, kMaxAmount};
  RegistrationId last_registration_ = kNoRegistration;
  ChangeLog log_;
  ChangeLog spec_log_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_FLEET_H_
