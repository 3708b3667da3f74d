// The VMs that are placed. Each has a slot that it keeps for life, so that a listing can go from
// slot to slot; slots are given lowest first, hence the same on every replica.
//
// Heap: names are held in place. A VM beyond the highest number so far costs a share of a page of
// 64 KiB, which holds 585 slots, and of the doubling of the name index and the slot set; below that
// number nothing, but for the pages that change while a snapshot is taken (shared_pages.h).
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_VM_TABLE_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_VM_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "raft/runtime/sessions/shared_pages.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/names.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/store/shared_texts.h"
#include "scheduler/state/position_index.h"
#include "scheduler/state/slot_set.h"
#include "scheduler/state/vms_by_node.h"

namespace blixard::scheduler {

// Where a VM is and what it holds there.
struct VmPlacement {
  VmId id = kNoVm;
  NodeId node = kNoNode;
  Resources resources{};
  uint32_t until = 0;    // when it is expected to end, in the time of the log; 0: not known
  uint16_t devices = 0;  // as in Holding
  uint8_t cells = 0;

  Holding holding() const { return {.node = node, .devices = devices, .cells = cells}; }

  friend bool operator==(const VmPlacement&, const VmPlacement&) = default;
};

// Held for as long as the VM is there.
struct VmTexts {
  TextNumber tenant = 0;  // 0: the default one
  TextNumber needs = 0;   // spec_codec.h; 0: its resources alone
  TextNumber labels = 0;

  friend bool operator==(const VmTexts&, const VmTexts&) = default;
};

struct Vm {
  VmPlacement placement{};
  VmTexts texts{};
  InlineName name{};
};

// The VMs as of one moment; O(VMs / 585) to make. Independent of the table it was made from, on any
// thread.
struct VmTableImage {
  SlotSet slots;
  raft::SharedPages<Vm> vms;  // rows of taken slots
};

// Not thread-safe.
class VmTable {
 public:
  static constexpr uint32_t kNoSlot = SlotSet::kMaxSlots;
  static constexpr size_t kMaxVms = SlotSet::kMaxSlots;

  // kNoSlot: no VM of the tenant has the name.
  uint32_t Find(absl::string_view name, TextNumber tenant = 0) const;
  const Vm& at(uint32_t slot) const;  // CHECKs that the slot is taken

  // Returns the slot. CHECKs that the name is free and fewer than kMaxVms VMs are there.
  uint32_t Insert(absl::string_view name, const VmPlacement& placement, const VmTexts& texts = {});

  // The same into a slot of a snapshot; CHECKs that it is free.
  void Restore(uint32_t slot, absl::string_view name, const VmPlacement& placement,
               const VmTexts& texts = {});

  // CHECKs that the slot is taken; the name and tenant stay.
  void Change(uint32_t slot, const VmPlacement& placement, const VmTexts& texts);

  // CHECKs that the slot is taken.
  void Erase(uint32_t slot);

  // The first slot at or above `from` that is taken, or kNoSlot.
  uint32_t NextTaken(uint32_t from) const { return slots_.NextTaken(from); }

  // The slots of the VMs on a node, in ascending order.
  std::vector<uint32_t> SlotsOn(NodeId node) const { return by_node_.List(node); }
  const VmsByNode& by_node() const { return by_node_; }

  size_t size() const { return slots_.size(); }

  VmTableImage Freeze() const { return {.slots = slots_, .vms = vms_}; }

 private:
  void Put(uint32_t slot, const Vm& vm);

  SlotSet slots_;
  PositionIndex by_name_;
  VmsByNode by_node_;
  raft::SharedPages<Vm> vms_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_VM_TABLE_H_
