// Labels and taints of nodes, each different set once. There are far fewer sets than nodes, so what
// an expression says of a set is found out once for all nodes that have it.
#ifndef BLIXARD_SCHEDULER_STATE_PROFILES_H_
#define BLIXARD_SCHEDULER_STATE_PROFILES_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/labels.h"
#include "scheduler/state/pooled_name.h"
#include "scheduler/state/position_index.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

struct Profile {
  std::vector<Label> labels{};         // sorted by key
  std::vector<Taint> taints{};         // sorted
  std::vector<std::string> tenants{};  // sorted; see NodeSpec

  friend bool operator==(const Profile&, const Profile&) = default;
};

namespace internal {

uint32_t CountUntolerated(const Profile& node, absl::Span<const Toleration> tolerations,
                          TaintEffect effect);
bool AdmitsTenant(const Profile& node, absl::string_view tenant);

}  // namespace internal

// Numbers are this object's own; one is given again once no node has it. Copies share the sets. Not
// thread-safe.
class ProfileTable {
 public:
  // The number of an equal set; each call is undone by one of Release.
  uint32_t Hold(Profile profile);
  void Release(uint32_t number);

  const Profile& at(uint32_t number) const { return *rows_[number].profile; }

  bool Contains(uint32_t number) const { return numbers_.Contains(number); }
  size_t end() const { return rows_.size(); }  // above every number

  // Differs whenever the number stands for another set than before.
  uint64_t version(uint32_t number) const { return rows_[number].version; }
  uint64_t changes() const { return changes_; }  // sets that came or went

  bool has_taints() const { return tainted_ > 0; }                            // any set
  bool has_reservations() const { return reserved_ > 0; }                     // any set
  bool HasLabel(absl::string_view key) const { return keys_.contains(key); }  // any set

 private:
  struct Row {
    std::shared_ptr<const Profile> profile{};
    uint64_t version = 0;
    uint32_t nodes = 0;
    uint32_t hash = 0;
  };

  std::vector<Row> rows_;
  SlotSet numbers_;
  PositionIndex by_content_;
  uint64_t changes_ = 0;
  size_t tainted_ = 0;
  size_t reserved_ = 0;
  struct KeyUse {
    PooledName key;
    size_t sets = 0;
  };
  memory::FlatMap<absl::string_view, KeyUse> keys_;  // keys point to KeyUse::key
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_PROFILES_H_
