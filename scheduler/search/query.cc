#include "scheduler/search/query.h"

#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/filter/filters.h"
#include "scheduler/score/lifetime.h"
#include "scheduler/search/affinity_room.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler {
namespace {

FilterContext ContextOf(Engine& engine, const Claim& claim, PluginCalls& plugins) {
  return {.ledger = engine.ledger,
          .index = engine.index,
          .sets = engine.sets,
          .arena = engine.scratch,
          .plugins = plugins,
          .claim = claim,
          .work = engine.work};
}

// Every search and check gets its constraints here. Returns that of the measured load, or null.
const Constraint* AddConstraints(Engine& engine, CheckFor purpose, Constraints& constraints) {
  for (const Filter* filter : kFilters) {
    if (purpose == CheckFor::kPlacement || filter->limits_resize) filter->add(constraints);
  }
  if (engine.policy_state.load == nullptr) return nullptr;
  if (purpose == CheckFor::kPlacement) AddMemoryLimit(engine, constraints);
  if (!engine.policy_state.load->has_samples) return nullptr;
  engine.load_columns.Sync(engine.ledger.fleet(), engine.policy_state.load);
  AddLoadPenalty(constraints, engine.load_columns);
  return constraints.soft().back();
}

ScoreInput InputOf(const Engine& engine, const Claim& claim, const Policy& policy) {
  const Demand& demand = claim.demand;
  ScoreInput input = {
      .weights = policy.weights,
      .gpus = static_cast<float>(demand.devices * demand.device_share) / kWholeDevice,
      .until = policy.by_lifetime ? claim.until : 0,
      .scarcity = engine.policy_state.workload.scarcity()};
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    input.wanted[i] = static_cast<float>(demand.resources.*kDimensions[i].amount);
  }
  if (Lifetime::Applies(input)) Lifetime::SetWeights(input);
  // Favoring crowded nodes would outweigh the fragmentation of their cells.
  if (demand.cells > 0) input.weights.few_vms = 0;
  const NodeTree& tree = engine.index.tree();
  if (tree.root() == NodeTree::kNone) return input;
  const NodeBounds& all = tree.bounds(tree.root());
  input.fleet_has_disks = all.least(Least::kNegatedPerUnit, 2) < 0;
  input.fleet_has_gpus = all.gpu_models() != 0;
  return input;
}

}  // namespace

Query::Query(Engine& engine, const Claim& claim)
    : engine_(engine),
      scope_(engine.scratch),
      policy_(claim.policy()),
      plugins_(engine.plugins, engine.ledger, claim, &engine.sets),
      constraints_(ContextOf(engine, claim, plugins_)) {
  engine.index.Sync();
  input_ = InputOf(engine, claim, policy_);
  load_penalty_ = AddConstraints(engine, CheckFor::kPlacement, constraints_);
  if (policy_.leaves_headroom) AddAffinityRoom(constraints_);
  for (const auto& [constraint, reason] : constraints_.hard()) {
    constraint->Require(thresholds_);
    if (constraint->stage() == Constraint::Stage::kPerNode) per_node_.push_back(constraint);
  }
  engine.work += constraints_.hard().size() + constraints_.soft().size();
}

NodeVerdict Query::Check(NodeId node) const {
  const Constraints::Hard* violated = constraints_.FindViolated(Fleet::RowOf(node));
  if (violated == nullptr) return {.node = node};
  const auto [wanted, available] = violated->constraint->Measure(Fleet::RowOf(node));
  return {.node = node,
          .misfit = violated->reason,
          .wanted = wanted,
          .available = available,
          .filter = std::string(violated->constraint->NameAt(Fleet::RowOf(node)))};
}

float Query::Fragmentation(size_t row) const {
  if (input_.weights.unusable == 0) return 0;
  const Fleet& fleet = engine_.ledger.fleet();
  engine_.work += 2 + fleet.parts(row).device_count;
  return input_.weights.unusable *
         engine_.policy_state.workload.Fragmentation(constraints_.claim().demand, fleet.room(row),
                                                     fleet.parts(row));
}

float Query::Fragmentation(size_t row, const NodeBounds& node) const {
  if (input_.weights.unusable == 0 || node.gpu_models() != 0 ||
      (engine_.policy_state.workload.uses_cells() && node.has_cells())) {
    return Fragmentation(row);
  }
  static constexpr NodeParts kNoParts;
  const NodeRoom room = {
      .free = {node.most(Most::kVcpu), node.most(Most::kMemory), node.most(Most::kDisk)},
      .per_unit = {node.least(Least::kPerUnit)}};
  engine_.work += 2;
  return input_.weights.unusable *
         engine_.policy_state.workload.Fragmentation(constraints_.claim().demand, room, kNoParts);
}

float Query::Slack(size_t row) const {
  return Lifetime::Applies(input_) ? LifetimeSlack(input_, engine_.index.tree().node(row)) : 0;
}

float Query::LeastFragmentation() const {
  const NodeTree& tree = engine_.index.tree();
  return input_.weights.unusable *
         WorkloadModel::LeastFragmentation(input_, tree.bounds(tree.root()));
}

float Query::Score(size_t row) const {
  return Base(engine_.index.tree().node(row)) + Custom(row) + Fragmentation(row) + Slack(row) +
         constraints_.Penalty(row);
}

std::vector<ScorePiece> Query::ScorePieces(size_t row) const {
  std::vector<ScorePiece> pieces;
  const auto add = [&](absl::string_view name, float value) {
    if (value != 0) pieces.push_back({.name = name, .value = value});
  };
  BaseScore::ForEach(input_, [&]<class Term>(Term) {
    add(Term::kName, Term::Of(input_, engine_.index.tree().node(row)));
  });
  for (size_t plugin = 0; plugin < plugins_.size(); ++plugin) {
    const absl::string_view name = plugins_.name(plugin);
    add(name.empty() ? "custom score" : name, plugins_.Score(plugin, row));
  }
  add("fragmentation", Fragmentation(row));
  add("lifetime slack", Slack(row));
  float penalty = 0;
  for (const Constraint* soft : constraints_.soft()) {
    if (soft->name().empty()) penalty += soft->Penalty(soft->Violations(row));
  }
  add("soft constraints", penalty);
  if (load_penalty_ != nullptr)
    add(load_penalty_->name(), load_penalty_->Penalty(load_penalty_->Violations(row)));
  return pieces;
}

Misfit CheckNode(Engine& engine, const Claim& claim, NodeId node, CheckFor purpose) {
  if (claim.group_count > 0) engine.index.Sync();
  const memory::ArenaScope scope(engine.scratch);
  PluginCalls plugins(engine.plugins, engine.ledger, claim, /*cache=*/nullptr);
  Constraints constraints(ContextOf(engine, claim, plugins));
  AddConstraints(engine, purpose, constraints);
  engine.work += constraints.hard().size();
  const Constraints::Hard* violated = constraints.FindViolated(Fleet::RowOf(node));
  return violated == nullptr ? Misfit::kNone : violated->reason;
}

Penalties ComputePenalties(Engine& engine, const Claim& claim, NodeId node) {
  if (claim.group_count > 0) engine.index.Sync();
  const memory::ArenaScope scope(engine.scratch);
  PluginCalls plugins(engine.plugins, engine.ledger, claim, /*cache=*/nullptr);
  Constraints constraints(ContextOf(engine, claim, plugins));
  const Constraint* const load = AddConstraints(engine, CheckFor::kPlacement, constraints);
  const size_t row = Fleet::RowOf(node);
  Penalties sums;
  for (const Constraint* soft : constraints.soft())
    (soft == load ? sums.load : sums.preferences) += soft->Penalty(soft->Violations(row));
  sums.preferences += plugins.SumAboveFloors(row);
  return sums;
}

}  // namespace blixard::scheduler
