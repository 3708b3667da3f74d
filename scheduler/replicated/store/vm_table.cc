#include "scheduler/replicated/store/vm_table.h"

#include <glog/logging.h>

namespace blixard::scheduler {
namespace {

uint32_t HashOf(absl::string_view name, TextNumber tenant) {
  return HashName(name) ^ (tenant * 0x9e3779b9u);
}

}  // namespace

uint32_t VmTable::Find(absl::string_view name, TextNumber tenant) const {
  const uint32_t slot = by_name_.Find(HashOf(name, tenant), [&](uint32_t candidate) {
    const Vm& vm = vms_[candidate];
    return vm.texts.tenant == tenant && vm.name.view() == name;
  });
  return slot == PositionIndex::kNotFound ? kNoSlot : slot;
}

const Vm& VmTable::at(uint32_t slot) const {
  CHECK(slots_.Contains(slot)) << "slot " << slot << " is free";
  return vms_[slot];
}

uint32_t VmTable::Insert(absl::string_view name, const VmPlacement& placement,
                         const VmTexts& texts) {
  CHECK_EQ(Find(name, texts.tenant), kNoSlot) << "VM " << name << " exists";
  CHECK_LT(size(), kMaxVms);
  const uint32_t slot = slots_.TakeLowest();
  Put(slot, {.placement = placement, .texts = texts, .name = InlineName(name)});
  return slot;
}

void VmTable::Restore(uint32_t slot, absl::string_view name, const VmPlacement& placement,
                      const VmTexts& texts) {
  CHECK_EQ(Find(name, texts.tenant), kNoSlot) << "VM " << name << " exists";
  slots_.Take(slot);
  Put(slot, {.placement = placement, .texts = texts, .name = InlineName(name)});
}

void VmTable::Put(uint32_t slot, const Vm& vm) {
  vms_.Mutable(slot) = vm;
  by_node_.Insert(vm.placement.node, slot);
  by_name_.Insert({.hash = HashOf(vm.name.view(), vm.texts.tenant), .position = slot});
}

void VmTable::Change(uint32_t slot, const VmPlacement& placement, const VmTexts& texts) {
  CHECK_EQ(at(slot).texts.tenant, texts.tenant) << "slot " << slot;
  if (at(slot).placement.node != placement.node) {
    by_node_.Erase(at(slot).placement.node, slot);
    by_node_.Insert(placement.node, slot);
  }
  Vm& vm = vms_.Mutable(slot);
  vm.placement = placement;
  vm.texts = texts;
}

void VmTable::Erase(uint32_t slot) {
  const Vm& vm = at(slot);
  by_name_.Erase({.hash = HashOf(vm.name.view(), vm.texts.tenant), .position = slot});
  by_node_.Erase(vm.placement.node, slot);
  slots_.Release(slot);
}

}  // namespace blixard::scheduler
