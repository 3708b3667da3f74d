// Everything that the planners work on. The library and the service each have one.
#ifndef BLIXARD_SCHEDULER_SEARCH_ENGINE_H_
#define BLIXARD_SCHEDULER_SEARCH_ENGINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "memory_optimization/arena.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/index/node_index.h"
#include "scheduler/index/set_cache.h"
#include "scheduler/model/scheduler_options.h"
#include "scheduler/score/workload_model.h"
#include "scheduler/search/load_penalty.h"
#include "scheduler/search/unused_memory.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// What a decision depends on besides the ledger and the request. Transactions roll it back, and an
// engine with a copy of it and of the ledger makes the same decisions.
struct PolicyState {
  WorkloadModel workload{};
  size_t next_row = 0;  // of the round_robin policy
  memory::SplitMix random{1};
  std::shared_ptr<const LoadSummary> load{};  // null: placement ignores measured load
  bool limits_memory = true;                  // see LiftMemoryLimit
};

// Not thread-safe.
struct Engine {
  // `state` must outlive the engine.
  Engine(Ledger& state, const SchedulerOptions& options, Plugins custom = {})
      : ledger(state),
        journal(state),
        policy_state{.random = memory::SplitMix(options.seed)},
        plugins(std::move(custom)),
        work_per_request(options.work_per_request),
        index(state.fleet()),
        sets(state, index, options.cache_bytes) {}

  Ledger& ledger;
  Journal journal;
  PolicyState policy_state;
  Plugins plugins;
  const uint64_t work_per_request;

  NodeIndex index;
  SetCache sets;
  LoadColumns load_columns;
  memory::Arena scratch{{.name = "search", .block_bytes = size_t{64} << 10}};
  uint64_t work = 0;  // of all searches so far
  mutable UnusedMemory unused_memory;
};

// Limits the search effort of one request. A unit is about the cost of scoring one node. Planners
// test the budget between VMs, so every search that starts is completed and exact.
class WorkBudget {
 public:
  explicit WorkBudget(const Engine& engine) : engine_(engine), start_(Total()) {}

  uint64_t used() const { return Total() - start_; }
  bool IsExhausted() const { return used() > engine_.work_per_request; }

 private:
  uint64_t Total() const { return engine_.work + engine_.sets.work(); }

  const Engine& engine_;
  const uint64_t start_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_ENGINE_H_
