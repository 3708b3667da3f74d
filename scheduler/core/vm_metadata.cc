#include "scheduler/core/vm_metadata.h"

#include <algorithm>

#include "memory_optimization/byte_reader.h"

namespace blixard::scheduler::internal {
namespace {

constexpr size_t kMaxKeptMetadataBytes = 4096;
static_assert(std::max({kMaxLabels, kMaxLabelKeyBytes, kMaxLabelValueBytes}) <= UINT8_MAX);

}  // namespace

void VmMetadata::Insert(uint32_t slot, absl::string_view name, absl::Span<const Label> labels) {
  if (name.empty() && labels.empty()) return;
  if (slot >= encoded_.size()) encoded_.resize(slot + 1);
  std::string& out = encoded_[slot];
  size_t bytes = 1 + name.size();
  for (const Label& label : labels) bytes += 2 + label.key.size() + label.value.size();
  if (bytes > out.capacity()) {
    out.shrink_to_fit();  // reserve would double the old capacity
    out.reserve(bytes);
  }
  out.push_back(static_cast<char>(labels.size()));
  for (const Label& label : labels) {
    out.append(1, static_cast<char>(label.key.size())).append(label.key);
    out.append(1, static_cast<char>(label.value.size())).append(label.value);
  }
  out.append(name.data(), name.size());
}

void VmMetadata::Erase(uint32_t slot) {
  if (slot >= encoded_.size()) return;
  encoded_[slot].clear();
  if (encoded_[slot].capacity() > kMaxKeptMetadataBytes) encoded_[slot].shrink_to_fit();
}

VmMetadata::View VmMetadata::Find(uint32_t slot) const {
  View view;
  if (slot >= encoded_.size() || encoded_[slot].empty()) return view;
  memory::ByteReader reader(encoded_[slot]);
  view.labels.resize(reader.Get<uint8_t>());
  for (LabelView& label : view.labels) label = {.key = reader.GetText(), .value = reader.GetText()};
  view.name = reader.rest();
  return view;
}

void VmCpuFeatures::Set(uint32_t slot, const PooledName& features) {
  if (features.view().empty()) return Erase(slot);
  if (slot >= by_slot_.size()) by_slot_.resize(slot + 1);
  by_slot_[slot] = features;
}

}  // namespace blixard::scheduler::internal
