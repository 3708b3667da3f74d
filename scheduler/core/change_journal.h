// The changes of a scheduler's open recordings, in their order. Replicas apply them forwards, and a
// rollback undoes them backwards, so both pass only through states that the leader has had.
#ifndef BLIXARD_SCHEDULER_CORE_CHANGE_JOURNAL_H_
#define BLIXARD_SCHEDULER_CORE_CHANGE_JOURNAL_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/core/change_format.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/stored_values.h"
#include "scheduler/model/load.h"
#include "scheduler/model/spare_elements.h"
#include "scheduler/model/types.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::scheduler::internal {

// Identifies an object within one scheduler: a VM by its slot, and the others by their names.
struct ObjectKey {
  stored_values::Type type = stored_values::Type::kRecord;
  absl::string_view name{};
  uint32_t slot = 0;
};

// The state of a node or a VM that no image has, because it differs between replicas.
struct LocalState {
  Fleet::Place node{};
  uint32_t slot = 0;
  uint64_t generation = 0;
  NodeId previous_node = kNoNode;
  std::optional<uint32_t> moved_in{};
  std::optional<LoadHistory> load{};
};

struct ChangeJournal {
  struct Entry {
    stored_values::Type type{};
    // Offsets in `images`: the object's name, its value before and afterwards, and their end.
    size_t name = 0;
    size_t before = 0;
    size_t after = 0;
    size_t end = 0;
    size_t encoded = 0;  // the change's offset in `encoded`
    PooledName features_before{};
    PooledName features_after{};
    uint64_t digest_before = 0;
    LocalState local_before{};
  };

  // Changes are not recorded while a Pause lives.
  class Pause {
   public:
    explicit Pause(ChangeJournal& journal)
        : journal_(journal), was_paused_(std::exchange(journal.is_paused, true)) {}
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;
    ~Pause() { journal_.is_paused = was_paused_; }

    bool was_paused() const { return was_paused_; }

   private:
    ChangeJournal& journal_;
    const bool was_paused_;
  };

  // These views are valid until the journal changes.
  absl::string_view NameOf(const Entry& entry) const { return Slice(entry.name, entry.before); }
  ObjectImage ImageBefore(const Entry& entry) const {
    return {Slice(entry.before, entry.after), entry.features_before.view()};
  }
  ObjectImage ImageAfter(const Entry& entry) const {
    return {Slice(entry.after, entry.end), entry.features_after.view()};
  }
  absl::string_view Slice(size_t begin, size_t end) const {
    return absl::string_view(images).substr(begin, end - begin);
  }

  void PopEntry() {
    images.resize(entries.back().name);
    encoded.resize(entries.back().encoded);
    entries.pop_back();
  }

  size_t recordings = 0;  // that are open
  bool is_paused = false;
  std::vector<Entry> entries;
  std::string images;
  std::string encoded;  // by AppendChange

  // Buffers that keep their capacity.
  std::string name;
  std::string value;
  std::vector<std::string> feature_names;
  Scheduler::VmRecord to_encode;  // these two never have CPU features
  Scheduler::VmRecord to_book;
  Scheduler::VmRecord reported_before;
  Scheduler::VmRecord reported_after;
  SpareElements spare;  // of those four
};

}  // namespace blixard::scheduler::internal

#endif  // BLIXARD_SCHEDULER_CORE_CHANGE_JOURNAL_H_
