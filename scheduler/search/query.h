// One request, compiled to its constraints and scores.
#ifndef BLIXARD_SCHEDULER_SEARCH_QUERY_H_
#define BLIXARD_SCHEDULER_SEARCH_QUERY_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "memory_optimization/arena.h"
#include "scheduler/filter/constraint.h"
#include "scheduler/model/custom_score.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/refusal.h"
#include "scheduler/score/score_input.h"
#include "scheduler/score/terms.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// Valid until the ledger changes. Holds the engine's scratch arena, so queries must nest.
class Query {
 public:
  // `claim` must outlive the query.
  Query(Engine& engine, const Claim& claim);

  // Why the node cannot take the VM, with Misfit::kNone if it can.
  NodeVerdict Check(NodeId node) const;

  // A node's score is base + custom + fragmentation + slack + penalty, always added in this order.
  float Base(const NodeBounds& bounds) const { return BaseScore::Sum(input_, bounds); }
  float Custom(size_t row) const { return plugins_.size() == 0 ? 0 : plugins_.SumAboveFloors(row); }
  float Fragmentation(size_t row) const;
  // The same, but faster if the bounds of the node or its identical peers are at hand.
  float Fragmentation(size_t row, const NodeBounds& node) const;
  float Slack(size_t row) const;  // see LifetimeSlack
  float Score(size_t row) const;
  // A lower bound of Fragmentation. The tree must not be empty.
  float LeastFragmentation() const;
  // The terms of Score that are not 0.
  std::vector<ScorePiece> ScorePieces(size_t row) const;

  // Makes searches treat a soft constraint as a hard one for as long as it lives.
  class Enforcement {
   public:
    Enforcement(const Query& query, const Constraint& constraint) : query_(query) {
      query.per_node_.push_back(&constraint);
    }
    Enforcement(const Enforcement&) = delete;
    Enforcement& operator=(const Enforcement&) = delete;
    ~Enforcement() { query_.per_node_.pop_back(); }

   private:
    const Query& query_;
  };

  Engine& engine() const { return engine_; }
  const Policy& policy() const { return policy_; }
  const Constraints& constraints() const { return constraints_; }
  absl::Span<const Constraint* const> per_node_constraints() const { return per_node_; }
  const Thresholds& thresholds() const { return thresholds_; }
  const ScoreInput& input() const { return input_; }

 private:
  Engine& engine_;
  const memory::ArenaScope scope_;
  const Policy& policy_;
  mutable PluginCalls plugins_;
  Constraints constraints_;
  const Constraint* load_penalty_ = nullptr;  // one of them
  mutable absl::InlinedVector<const Constraint*, 8> per_node_;
  Thresholds thresholds_;
  ScoreInput input_;
};

enum class CheckFor : uint8_t { kPlacement, kResize };

// Checks one node. Uses the index only to find the domains of spread rules.
Misfit CheckNode(Engine& engine, const Claim& claim, NodeId node, CheckFor purpose);

// The request's soft constraints and custom scores on one node, without the scheduler's own packing
// preferences.
struct Penalties {
  float preferences = 0;
  float load = 0;  // positive if the VM would take the node past a threshold of its measured load
};
Penalties ComputePenalties(Engine& engine, const Claim& claim, NodeId node);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_QUERY_H_
