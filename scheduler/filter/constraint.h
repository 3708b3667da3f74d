// The interface of placement constraints. Each kind has one file here and a row in filters.h.
#ifndef BLIXARD_SCHEDULER_FILTER_CONSTRAINT_H_
#define BLIXARD_SCHEDULER_FILTER_CONSTRAINT_H_

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/arena.h"
#include "memory_optimization/arena_resource.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/index/node_bounds.h"
#include "scheduler/index/node_index.h"
#include "scheduler/index/node_set.h"
#include "scheduler/index/set_cache.h"
#include "scheduler/model/demand.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// What constraints read. The arena holds one request's constraints and node sets.
struct FilterContext {
  const Ledger& ledger;
  const NodeIndex& index;
  SetCache& sets;
  memory::Arena& arena;
  PluginCalls& plugins;
  const Claim& claim;
  uint64_t& work;  // see WorkBudget

  const Fleet& fleet() const { return ledger.fleet(); }
};

// One condition of one request. A hard constraint rejects the nodes that violate it, and a soft one
// adds a penalty to their score. Lives in the arena, so it must be trivially destructible.
class Constraint {
 public:
  // How a search enforces a hard constraint.
  enum class Stage : uint8_t {
    kPerNode,    // by calling Violations for each candidate
    kPrefilter,  // by calling Keep once, in advance
    kBuiltIn,    // exactly, through the index or the score
  };

  struct Shortfall {
    int64_t wanted = 0;
    int64_t available = 0;
  };

  explicit Constraint(const FilterContext& context) : context_(context) {}

  // How badly the node violates the constraint; 0 if it complies. This is the definition, and the
  // only method that a constraint must implement. It must not use the index.
  virtual uint32_t Violations(size_t row) const = 0;

  // The amounts behind a violation, for explanations.
  virtual Shortfall Measure(size_t /*row*/) const { return {}; }
  // Of a named plug-in or a pool, for explanations.
  virtual absl::string_view name() const { return {}; }
  // The same for a node that violates the constraint.
  virtual absl::string_view NameAt(size_t /*row*/) const { return name(); }

  // Of a soft constraint. Must be 0 without violations, and must not fall as they rise.
  virtual float Penalty(uint32_t violations) const { return static_cast<float>(violations); }

  // The remaining methods only make searches faster.
  virtual Stage stage() const { return Stage::kPerNode; }
  // Adds necessary conditions for having no violation.
  virtual void Require(Thresholds& /*thresholds*/) const {}
  // The members of `set` with at most `limit` violations.
  virtual NodeSet Keep(const NodeSet& set, uint32_t limit) const;
  // No node has more than `violations` and fewer than the result.
  virtual uint32_t NextLevel(uint32_t violations) const { return violations + 1; }
  // Of a soft constraint. Adds necessary conditions for having at most `limit` violations.
  virtual void RequireWithin(uint32_t /*limit*/, Thresholds& /*thresholds*/) const {}
  // Of a soft constraint with at most one violation. True makes searches check each candidate
  // instead of calling Keep.
  virtual bool is_checked_per_node() const { return false; }
  // Of the last soft constraint. True says that most nodes comply, so the search checks only its
  // result at first.
  virtual bool is_rarely_violated() const { return false; }

 protected:
  ~Constraint() = default;

  // The members of `set` that meet the conditions of Require.
  NodeSet KeepRequired(const NodeSet& set) const;

  const FilterContext& context_;
};

// The constraints of one request.
class Constraints {
 public:
  struct Hard {
    const Constraint* constraint;
    Misfit reason;
  };

  explicit Constraints(const FilterContext& context)
      : context_(context), memory_(context.arena), hard_(&memory_), soft_(&memory_) {
    hard_.reserve(8);
  }
  Constraints(const Constraints&) = delete;
  Constraints& operator=(const Constraints&) = delete;

  // Each constructs a T from the context and `args`.
  template <class T, class... Args>
  void AddHard(Misfit reason, const Args&... args) {
    hard_.push_back({New<T>(args...), reason});
  }
  template <class T, class... Args>
  void AddSoft(const Args&... args) {
    soft_.push_back(New<T>(args...));
  }

  // The first hard constraint that the node violates, or null.
  const Hard* FindViolated(size_t row) const;
  // The sum over the soft constraints.
  float Penalty(size_t row) const;

  const FilterContext& context() const { return context_; }
  const Claim& claim() const { return context_.claim; }
  absl::Span<const Hard> hard() const { return hard_; }
  absl::Span<const Constraint* const> soft() const { return soft_; }

 private:
  template <class T, class... Args>
  const Constraint* New(const Args&... args) {
    const T* constraint = context_.arena.TryNew<T>(context_, args...);
    CHECK(constraint != nullptr) << "out of memory";
    return constraint;
  }

  const FilterContext context_;
  memory::ArenaResource memory_;
  std::pmr::vector<Hard> hard_;
  std::pmr::vector<const Constraint*> soft_;
};

// One kind of constraint.
struct Filter {
  Misfit reason;
  absl::string_view message;
  void (*add)(Constraints& constraints);  // adds nothing if the request does not use the kind
  bool limits_resize = true;              // false: checked only when a VM is placed
  std::string (*describe)(absl::string_view name) = nullptr;  // `message` with Constraint::NameAt
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_FILTER_CONSTRAINT_H_
