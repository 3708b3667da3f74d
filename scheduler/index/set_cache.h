// Compiles selectors, tolerations and group rules to bitmaps of nodes, and caches them.
//
// An entry catches up with the ledger's change logs when it is used. A miss yields the same bitmap
// as a hit, so eviction never changes a decision.
#ifndef BLIXARD_SCHEDULER_INDEX_SET_CACHE_H_
#define BLIXARD_SCHEDULER_INDEX_SET_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/arena.h"
#include "scheduler/index/domain_capacity.h"
#include "scheduler/index/node_index.h"
#include "scheduler/index/node_set.h"
#include "scheduler/index/plugin_results.h"
#include "scheduler/index/token_index.h"
#include "scheduler/model/labels.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/node_partition.h"

namespace blixard::scheduler {

// The index must be in sync. A returned bitmap is valid until the next call, may live in a given
// arena, and its bits are unspecified for rows without a node. Not thread-safe.
class SetCache {
 public:
  // The cache gets what `index` leaves of `budget_bytes`, and at least a quarter.
  SetCache(const Ledger& ledger, const NodeIndex& index, size_t budget_bytes)
      : ledger_(ledger), index_(index), budget_bytes_(budget_bytes) {}

  Bitmap Matching(const LabelExpression& expression);
  Bitmap WithLabel(absl::string_view key);

  // The nodes with at most `limit` untolerated taints of `effect`.
  Bitmap Tolerated(absl::Span<const Toleration> tolerations, TaintEffect effect, uint32_t limit,
                   memory::Arena& arena);

  // The nodes that are not reserved for other tenants.
  Bitmap Admitting(absl::string_view tenant, memory::Arena& arena);
  // The nodes to which a guest with these CPU features can migrate.
  Bitmap WithCpuFeatures(absl::string_view guest);
  // The nodes whose Fleet::physical_limit is at least `amount`.
  Bitmap LargeEnough(size_t dimension, uint32_t amount);

  // The lowest member count among the domains with a node in `nodes`. The set must not be empty,
  // and each of its nodes must have a domain.
  uint32_t FewestMembers(const GroupTable::RuleView& rule, const NodeSet& nodes,
                         memory::Arena& arena);

  // The nodes in the domains with more than `limit` members. The bitmap may live in `arena`.
  Bitmap Crowded(const GroupTable::RuleView& rule, uint32_t limit, memory::Arena& arena);

  // The free capacity of each domain of a rule with a label. Valid until the next call.
  absl::Span<const DomainCapacity::Amounts> FreeByDomain(const GroupTable::RuleView& rule);

  // The cached results of a plug-in, as in PluginResults::Sync. Other calls do not invalidate them.
  std::shared_ptr<const PluginResults> ResultsOf(
      absl::string_view plugin, absl::string_view key, uint64_t version,
      absl::FunctionRef<PluginResults::Result(size_t row)> evaluate);

  size_t words() const { return index_.words(); }  // of every bitmap
  size_t ComputeBytes() const { return cache_ ? cache_->Stats().weight : 0; }
  // The total cost of misses and catching up, in the units of WorkBudget.
  uint64_t work() const { return work_; }

 private:
  // A bitmap, a partition that bitmaps are built from, the capacities of its domains, or a
  // plug-in's results.
  struct Entry {
    std::vector<uint64_t> words;
    std::vector<int64_t> numbers;  // of a label, by row; `words` has the rows with one
    NodePartition partition;
    TokenIndex tokens;  // of a pseudo-label
    DomainCapacity capacity;
    PluginResults plugin;
    uint64_t spec_changes_seen = 0;
    uint64_t member_changes_seen = 0;  // of Crowded
    uint32_t limit = 0;                // of Crowded; the latest result of FewestMembers
  };
  using Predicate = absl::FunctionRef<bool(const ProfileView&, size_t row)>;

  // The domains of a pseudo-label that have certain tokens.
  struct Exceptions {
    void Add(absl::string_view token);
    bool AreFew() const;

    std::shared_ptr<Entry> of;
    absl::InlinedVector<absl::Span<const uint32_t>, 8> domains{};
    size_t count = 0;
  };

  // Label keys and values are at most 255 bytes long.
  void AppendKey(absl::string_view text) {
    key_.append(1, static_cast<char>(text.size())).append(text.data(), text.size());
  }
  // Returns the entry of `key`, after `refresh` has brought it up to date.
  std::shared_ptr<Entry> Get(absl::string_view key, absl::FunctionRef<void(Entry&)> refresh);
  // Partitions the nodes by a label, or by one of the pseudo-labels in set_cache_attributes.cc.
  std::shared_ptr<Entry> GetPartition(absl::string_view label);
  // Returns the bitmap of key_. `holds` must be constant within each domain of `label`. If `values`
  // is not empty, only their domains may differ from the nodes without the label, for which `holds`
  // gets an empty profile and kNoRow.
  Bitmap Select(absl::string_view label, absl::Span<const std::string> values, Predicate holds);
  // Returns the bitmap of key_, which `build` fills and `holds` keeps up to date.
  Bitmap Follow(Predicate holds, absl::FunctionRef<void(std::vector<uint64_t>&)> build);
  // A copy of `base` in which `holds` decides for the exceptions.
  Bitmap Override(Bitmap base, const Exceptions& exceptions, Predicate holds, memory::Arena& arena);
  Bitmap Comparing(const LabelExpression& expression);
  std::shared_ptr<Entry> GetNumbers(absl::string_view label);
  // Each `user` has its own cache entries.
  Bitmap CrowdedFor(char user, const GroupTable::RuleView& rule, uint32_t limit,
                    memory::Arena& arena);
  void RefreshCrowded(const GroupTable::RuleView& rule, uint32_t limit, Entry& entry);
  void FillCrowded(const GroupTable::RuleView& rule, uint32_t limit, absl::Span<uint64_t> words);

  const Ledger& ledger_;
  const NodeIndex& index_;
  const size_t budget_bytes_;
  std::optional<memory::ArcCache<std::string, std::shared_ptr<Entry>>> cache_;
  size_t words_ = 0;                // of the cached bitmaps
  std::shared_ptr<Entry> current_;  // keeps the returned bitmap alive
  std::string key_;                 // reused buffer
  uint64_t work_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_SET_CACHE_H_
