#include "scheduler/replicated/format/vm_batch.h"

#include <glog/logging.h>

#include <algorithm>
#include <bit>

#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/resources_codec.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {
namespace {

constexpr uint8_t kRunsOnStatedParts = 2;

bool StatesParts(const NewVm& vm) { return vm.cells != 0 || vm.devices != 0; }

void PutShortText(absl::string_view text, std::string& out) {
  CHECK_LE(text.size(), kMaxNameBytes);
  memory::AppendLittleEndian(static_cast<uint8_t>(text.size()), out);
  out.append(text.data(), text.size());
}

}  // namespace

VmBatchWriter::VmBatchWriter(size_t vms, size_t at_least, std::string& out) : out_(out) {
  CHECK(vms <= kMaxBatchVms && at_least <= vms) << vms << " VMs, at least " << at_least;
  slots_.resize(std::bit_ceil(4 * vms));  // a VM has at most two texts
  memory::AppendLittleEndian(static_cast<uint16_t>(vms), out_);
  memory::AppendLittleEndian(static_cast<uint16_t>(at_least), out_);
}

void VmBatchWriter::Add(const NewVm& vm) {
  PutShortText(vm.name, out_);
  PutText(vm.needs);
  PutText(vm.labels);
  PutShortText(vm.node, out_);
  if (vm.runs && StatesParts(vm)) {
    memory::AppendLittleEndian(kRunsOnStatedParts, out_);
    memory::AppendLittleEndian(vm.cells, out_);
    memory::AppendLittleEndian(vm.devices, out_);
  } else {
    memory::AppendLittleEndian(static_cast<uint8_t>(vm.runs), out_);
  }
  if (!vm.needs.empty()) return;
  for (const Dimension& dimension : kDimensions) {
    memory::AppendLittleEndian(vm.resources.*dimension.amount, out_);
  }
}

uint16_t& VmBatchWriter::FindSlot(absl::string_view text) {
  CHECK_LT(texts_.size(), slots_.size()) << "more VMs were added than announced";
  for (size_t probe = HashName(text);; ++probe) {
    uint16_t& number = slots_[probe & (slots_.size() - 1)];
    if (number == 0) return number;
    const Place& place = texts_[number - 1];
    if (absl::string_view(out_).substr(place.begin, place.size) == text) return number;
  }
}

void VmBatchWriter::PutText(absl::string_view text) {
  if (text.empty()) return memory::AppendLittleEndian(uint16_t{0}, out_);
  uint16_t& number = FindSlot(text);
  if (number > 0) return memory::AppendLittleEndian(number, out_);
  number = static_cast<uint16_t>(texts_.size() + 1);
  memory::AppendLittleEndian(number, out_);
  memory::AppendLittleEndian(static_cast<uint32_t>(text.size()), out_);
  texts_.push_back({.begin = out_.size(), .size = text.size()});
  out_.append(text.data(), text.size());
}

bool VmBatchReader::Open(absl::string_view batch) {
  memory::ByteReader in(batch);
  size_ = in.Get<uint16_t>();
  at_least_ = in.Get<uint16_t>();
  rest_ = in.rest();
  read_ = 0;
  texts_.clear();
  return in.ok() && size_ > 0 && size_ <= kMaxBatchVms && at_least_ <= size_;
}

std::optional<absl::string_view> VmBatchReader::TakeText(uint16_t number) {
  if (number == 0) return absl::string_view();
  if (number <= texts_.size()) return texts_[number - 1];
  memory::ByteReader in(rest_);
  const absl::string_view text = in.GetView(in.Get<uint32_t>(), "text");
  if (number != texts_.size() + 1 || !in.ok() || text.empty() || text.size() > kMaxSpecBytes) {
    return std::nullopt;
  }
  rest_ = in.rest();
  texts_.push_back(text);
  return text;
}

uint32_t VmBatchReader::NumberOf(absl::string_view text) const {
  if (text.empty()) return 0;
  const auto start = [](absl::string_view each) { return each.data(); };
  return static_cast<uint32_t>(std::ranges::upper_bound(texts_, text.data(), {}, start) -
                               texts_.begin());
}

std::optional<NewVm> VmBatchReader::Next() {
  CHECK_LT(read_, size_);
  memory::ByteReader head(rest_);
  NewVm vm = {.name = head.GetText()};
  const uint16_t needs_number = head.Get<uint16_t>();
  rest_ = head.rest();
  const std::optional<absl::string_view> needs = TakeText(needs_number);
  memory::ByteReader middle(rest_);
  const uint16_t labels_number = middle.Get<uint16_t>();
  rest_ = middle.rest();
  const std::optional<absl::string_view> labels = TakeText(labels_number);
  memory::ByteReader tail(rest_);
  vm.node = tail.GetText();
  const uint8_t runs = tail.Get<uint8_t>();
  if (runs == kRunsOnStatedParts) {
    vm.cells = tail.Get<uint8_t>();
    vm.devices = tail.Get<uint16_t>();
  }
  if (needs && needs->empty()) vm.resources = GetResources(tail);
  rest_ = tail.rest();
  ++read_;
  if (!needs || !labels || !head.ok() || !middle.ok() || !tail.ok() ||
      (runs > 1 && !StatesParts(vm)) || !IsValidName(vm.name) ||
      (!vm.node.empty() && !IsValidName(vm.node)) || (runs != 0 && vm.node.empty()) ||
      (needs->empty() && !IsValidResources(vm.resources)) || (read_ == size_ && !rest_.empty())) {
    return std::nullopt;
  }
  vm.needs = *needs;
  vm.labels = *labels;
  vm.runs = runs != 0;
  return vm;
}

}  // namespace blixard::scheduler
