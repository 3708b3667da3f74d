// Stores each distinct VmSpec once, so that a placed VM needs only its number.
#ifndef BLIXARD_SCHEDULER_STATE_SPEC_TABLE_H_
#define BLIXARD_SCHEDULER_STATE_SPEC_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/position_index.h"

namespace blixard::scheduler {

enum class ShapeId : uint32_t {};

// Copyable. Not thread-safe.
class SpecTable {
 public:
  // Up to this many unreferenced specs are kept, so that a recurring one does not allocate.
  static constexpr size_t kMaxIdle = 1024;

  // Returns a reference that Release gives back. kInvalidArgument: as ValidateVm, or an unknown
  // policy.
  absl::StatusOr<ShapeId> Acquire(const VmSpec& vm);
  void AddReferences(ShapeId id, uint32_t count) { entries_[Index(id)]->references += count; }
  void Release(ShapeId id);

  bool Contains(ShapeId id) const { return Index(id) < entries_.size(); }
  // Valid while the spec is referenced.
  const VmSpec& at(ShapeId id) const { return entries_[Index(id)]->spec; }

 private:
  struct Entry {
    VmSpec spec;
    uint32_t hash = 0;
    uint32_t references = 0;
    bool is_queued = false;
  };

  // Keeps an entry at one address, and copies it.
  class Box {
   public:
    Box() = default;
    Box(const Box& other) : entry_(std::make_unique<Entry>(*other.entry_)) {}
    Box(Box&&) = default;
    Box& operator=(Box other) noexcept {
      entry_ = std::move(other.entry_);
      return *this;
    }

    Entry* operator->() const { return entry_.get(); }
    Entry& operator*() const { return *entry_; }

   private:
    std::unique_ptr<Entry> entry_ = std::make_unique<Entry>();
  };

  static uint32_t Index(ShapeId id) { return static_cast<uint32_t>(id); }
  uint32_t TakeEntry();

  std::vector<Box> entries_;
  PositionIndex by_content_;
  std::deque<uint32_t> idle_;  // oldest first; an entry may have been referenced again
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_SPEC_TABLE_H_
