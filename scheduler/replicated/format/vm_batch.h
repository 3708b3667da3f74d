// A batch of VMs on its way into the log.
//
// Batch: number of VMs (2), how many of them there must be a place for (2), then each: name (1 +
// n), needs (2), labels (2), node (1 + n), 1 if it runs there already (1) and, where it needs
// nothing else, its resources (12). Needs and labels are texts of spec_codec.h, numbered from 1 in
// the order in which they come: the first time a number stands somewhere its text follows (4 + n).
// 0 is the empty text. A running VM may have 2 in place of the 1, followed by its
// cells (1) and GPUs (2).
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_VM_BATCH_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_VM_BATCH_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/node_view.h"
#include "scheduler/model/refusal.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/format/outcome.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxBatchVms = 1000;

// Nothing is owned.
struct NewVm {
  absl::string_view name{};
  Resources resources{};
  absl::string_view needs{};   // EncodeNeeds; empty: its resources alone
  absl::string_view labels{};  // EncodeLabels
  absl::string_view node{};    // empty: any; else this one
  bool runs = false;           // there already, whether there is room or not
  // Bit masks of the NUMA cells and GPUs that a running VM occupies; 0: the scheduler chooses.
  uint8_t cells = 0;
  uint16_t devices = 0;
  // The default storage pool that placement has chosen, which `needs` lacks. Not in batches.
  absl::string_view storage_pool{};

  friend bool operator==(const NewVm&, const NewVm&) = default;
};

class VmBatchWriter {
 public:
  // Appends to `out`, which must outlive it. CHECKs kMaxBatchVms.
  VmBatchWriter(size_t vms, size_t at_least, std::string& out);
  void Add(const NewVm& vm);

 private:
  void PutText(absl::string_view text);
  uint16_t& FindSlot(absl::string_view text);

  // Where a text stands in out_.
  struct Place {
    size_t begin;
    size_t size;
  };

  std::string& out_;
  absl::InlinedVector<Place, 8> texts_;
  // Hash index of texts_ with linear probing, at most half full. Holds text numbers; 0 is free.
  absl::InlinedVector<uint16_t, 16> slots_;
};

// Not thread-safe. Allocates no more once it has read as many texts.
class VmBatchReader {
 public:
  // False: no batch begins so.
  bool Open(absl::string_view batch);
  size_t size() const { return size_; }
  size_t at_least() const { return at_least_; }

  // The next of size() VMs. Nothing: it is not one that VmBatchWriter wrote, or bytes follow the
  // last.
  std::optional<NewVm> Next();

  // The texts read so far, and the number of one that Next returned.
  absl::Span<const absl::string_view> texts() const { return texts_; }
  uint32_t NumberOf(absl::string_view text) const;

 private:
  std::optional<absl::string_view> TakeText(uint16_t number);

  absl::string_view rest_;
  size_t size_ = 0;
  size_t at_least_ = 0;
  size_t read_ = 0;
  std::vector<absl::string_view> texts_;
};

inline constexpr size_t kMaxLoggedFilters = 4;

// Why no node took a VM.
struct NodeReasons {
  uint32_t nodes = 0;
  std::array<uint32_t, kMisfits> reasons{};  // by Misfit
  NodeId nearest = kNoNode;  // as users know it: lacks least of an amount, and nothing else
  std::vector<FilterCount> filters{};  // as in Refusal

  friend bool operator==(const NodeReasons&, const NodeReasons&) = default;
};
inline NoFit ToNoFit(const NodeReasons& reasons) {
  const auto nodes = [&](Misfit misfit) { return reasons.reasons[static_cast<size_t>(misfit)]; };
  return {.nodes = reasons.nodes,
          .lack_vcpu = nodes(Misfit::kVcpu),
          .lack_memory = nodes(Misfit::kMemory),
          .lack_disk = nodes(Misfit::kDisk)};
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_VM_BATCH_H_
