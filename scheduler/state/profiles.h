// Labels and taints of nodes, each different set once. There are far fewer sets than nodes, so what
// an expression says of a set is found out once for all nodes that have it.
#ifndef BLIXARD_SCHEDULER_STATE_PROFILES_H_
#define BLIXARD_SCHEDULER_STATE_PROFILES_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/label_table.h"
#include "scheduler/state/position_index.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

struct Profile {
  std::vector<Label> labels{};         // sorted by key
  std::vector<Taint> taints{};         // sorted
  std::vector<std::string> tenants{};  // sorted; see NodeSpec

  friend bool operator==(const Profile&, const Profile&) = default;
};

// A set as the table stores it. Valid until the table changes. The default is the empty set.
class ProfileView {
 public:
  ProfileView() = default;
  // `others` has the taints and tenants, and may be null.
  ProfileView(const LabelTable& table, absl::Span<const uint32_t> labels, const Profile* others)
      : table_(&table), labels_(labels), others_(others) {}

  std::optional<absl::string_view> FindLabel(absl::string_view key) const;
  absl::Span<const Taint> taints() const {
    return others_ ? others_->taints : absl::Span<const Taint>();
  }
  absl::Span<const std::string> tenants() const {
    return others_ ? others_->tenants : absl::Span<const std::string>();
  }
  Profile Copy() const;

  bool Matches(const LabelExpression& expression) const {
    return internal::MatchesValue(FindLabel(expression.key), expression);
  }
  bool MatchesAll(absl::Span<const LabelExpression> expressions) const;
  bool MatchesAlternatives(const VmSpec& vm) const;
  uint32_t CountUntolerated(absl::Span<const Toleration> tolerations, TaintEffect effect) const;
  bool AdmitsTenant(absl::string_view tenant) const;

 private:
  const LabelTable* table_ = nullptr;
  absl::Span<const uint32_t> labels_;  // sorted by key
  const Profile* others_ = nullptr;
};

// Numbers are this object's own; one is given again once no node has it. Copies share the sets. Not
// thread-safe.
class ProfileTable {
 public:
  // The number of an equal set; each call is undone by one of Release.
  uint32_t Hold(Profile profile);
  void Release(uint32_t number);

  ProfileView view(uint32_t number) const {
    const Set& set = *rows_[number].set;
    return {labels_, set.labels, set.others.get()};
  }

  bool Contains(uint32_t number) const { return numbers_.Contains(number); }
  size_t end() const { return rows_.size(); }  // above every number

  // Differs whenever the number stands for another set than before.
  uint64_t version(uint32_t number) const { return rows_[number].version; }
  uint64_t changes() const { return changes_; }  // sets that came or went

  bool has_taints() const { return tainted_ > 0; }                            // any set
  bool has_reservations() const { return reserved_ > 0; }                     // any set
  bool HasLabel(absl::string_view key) const { return labels_.HasKey(key); }  // any set

 private:
  // Immutable. Every table that shares it has the same numbers for its labels.
  struct Set {
    std::vector<uint32_t> labels;
    std::unique_ptr<const Profile> others;  // taints and tenants; null without any
  };
  struct Row {
    std::shared_ptr<const Set> set{};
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
  LabelTable labels_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_PROFILES_H_
