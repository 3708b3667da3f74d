#include "scheduler/legacy/rankings.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <utility>

namespace blixard::scheduler {
namespace {

constexpr float kNotJudged = -RankTrees::kNever;

constexpr size_t kRowsPerRepair = 4;
constexpr uint32_t kAllTrees = (uint32_t{1} << RankTrees::kTrees) - 1;

// So often somebody looks for shapes that nobody asks for any more.
constexpr uint64_t kChangesPerLook = 1024;

}  // namespace

// Every cluster needs one of looks: small ones allocate nothing for it later.
Rankings::Rankings(const NodeScores& scores) : scores_(scores) {
  Ranking& ranking = AddRanking(true);
  ranking.judged.reserve(NodeLooks::kFewLooks);
  ranking.row_of_look.reserve(NodeLooks::kFewLooks);
  ranking.looks.reserve(NodeLooks::kFewLooks);
  ranking.trees.Resize(NodeLooks::kFewLooks);
}

Ranking& Rankings::AddRanking(bool is_of_looks) {
  rankings_.push_back(std::make_unique<Ranking>());
  rankings_.back()->is_of_looks = is_of_looks;
  return *rankings_.back();
}

Ranking& Rankings::Follow(Shape& shape) {
  const bool is_of_looks = scores_.ThinksTheSameOfAll(shape);
  if (shape.ranking != nullptr && shape.ranking->is_of_looks != is_of_looks) Leave(shape);
  if (shape.ranking == nullptr) Join(shape, is_of_looks);
  Ranking& ranking = *shape.ranking;
  ranking.asked_at[shape.tree] = scores_.fleet().log().end();
  is_of_looks ? RepairOfLooks(ranking, shape.tree) : RepairOfRows(ranking, shape.tree);
  return ranking;
}

size_t Rankings::BestOf(Ranking& ranking, size_t tree) const {
  const auto take_out_if_gone = [&](size_t at) {
    const bool is_gone =
        ranking.is_of_looks && at != RankTrees::kNoRow && !looks_.has_nodes(ranking.looks[at]);
    if (is_gone) TakeOut(ranking, at);
    return is_gone;
  };
  take_out_if_gone(std::exchange(ranking.given, RankTrees::kNoRow));
  size_t& best = ranking.best[tree];
  if ((ranking.best_known >> tree & 1) == 0) best = ranking.trees.FindBest(tree).row;
  while (take_out_if_gone(best)) best = ranking.trees.FindBest(tree).row;
  ranking.best_known |= uint32_t{1} << tree;
  return ranking.given = best;
}

void Rankings::TakeOut(Ranking& ranking, size_t at) {
  ranking.trees.Update(at, RankTrees::Scores::Filled(RankTrees::kNever));
  ranking.row_of_look[ranking.looks[at]] = NodeLooks::kNone;
}

void Rankings::NoteTaken(uint32_t look, size_t row) {
  const uint64_t versions = scores_.version() + looks_.version();
  const bool goes_on = run_.vms > 0 && run_.versions == versions;
  if (goes_on && run_.row == row) {
    ++run_.vms;
    return;
  }
  const Run before = std::exchange(run_, {.look = look,
                                          .versions = versions,
                                          .row = static_cast<uint32_t>(row),
                                          .vms_before = scores_.fleet().room(row).vms,
                                          .vms = 1});
  if (!goes_on || before.look != look) return;
  run_.model_vms = before.vms;
  run_.model_vms_before = before.vms_before;
  run_.model_look_after = looks_.at(before.row);
}

// Nodes that look the same may have somewhat different numbers of VMs.
bool Rankings::WillBeLikeItsModel(const Run& run, uint32_t vms_before) {
  const uint32_t fewer = std::min(vms_before, run.model_vms_before);
  if (NodeRoom::CrowdOf(fewer) == NodeRoom::kMostCrowded) return true;
  for (uint32_t vms = 1; vms <= run.model_vms; ++vms) {
    if (NodeRoom::CrowdOf(vms_before + vms) != NodeRoom::CrowdOf(run.model_vms_before + vms)) {
      return false;
    }
  }
  return true;
}

// The look was the best again though a node had left it, filled with VMs: so it stays, and each
// gets as many, until all that have it are used up.
const std::vector<uint32_t>& Rankings::TakeAlike(size_t most) {
  alike_.clear();
  if (run_.model_vms == 0 || run_.vms != 1 || !WillBeLikeItsModel(run_, run_.vms_before)) {
    return alike_;
  }
  const Run run = std::exchange(run_, {});
  alike_.assign(std::min<size_t>(most, run.model_vms - 1), run.row);
  if (alike_.size() < run.model_vms - 1) return alike_;
  // What becomes of the nodes is known: that has not to be found out again.
  looks_.Move(run.row, run.model_look_after);
  size_t known_changes = run.model_vms;
  const Fleet& fleet = scores_.fleet();
  const auto fetch = [&](uint32_t row) { __builtin_prefetch(&fleet.room(row)); };
  looks_.TakeRows(run.look, (most - alike_.size()) / run.model_vms, fetch, taken_);
  bool is_alike = true;
  for (const uint32_t row : taken_) {
    is_alike = is_alike && WillBeLikeItsModel(run, fleet.room(row).vms);
    looks_.Move(row, is_alike ? run.model_look_after : run.look);
    if (!is_alike) continue;
    for (size_t vm = 0; vm < run.model_vms; ++vm) alike_.push_back(row);
    known_changes += run.model_vms;
  }
  looks_.SkipChanges(known_changes);
  return alike_;
}

void Rankings::Leave(Shape& shape) {
  if (shape.ranking == nullptr) return;
  shape.ranking->shapes[shape.tree] = nullptr;
  shape.ranking = nullptr;
}

void Rankings::Join(Shape& shape, bool is_of_looks) {
  Ranking& ranking = FindWithFreeTree(is_of_looks);
  const auto free = std::find(ranking.shapes.begin(), ranking.shapes.end(), nullptr);
  *free = &shape;
  shape.ranking = &ranking;
  shape.tree = static_cast<size_t>(free - ranking.shapes.begin());
  ranking.built &= ~(uint32_t{1} << shape.tree);
  for (RankTrees::Scores& scores : ranking.judged) scores.of[shape.tree] = kNotJudged;
  ranking.penalties.clear();
}

// A ranking of rows takes 73 bytes a node: there are only as many as the shapes that are asked for
// need.
Ranking& Rankings::FindWithFreeTree(bool is_of_looks) {
  const auto find = [&] {
    return std::find_if(rankings_.begin(), rankings_.end(), [&](const auto& ranking) {
      return ranking->is_of_looks == is_of_looks &&
             std::count(ranking->shapes.begin(), ranking->shapes.end(), nullptr) > 0;
    });
  };
  auto found = find();
  if (found == rankings_.end()) {
    for (const std::unique_ptr<Ranking>& ranking : rankings_) DropIdleTrees(*ranking);
    found = find();
  }
  return found == rankings_.end() ? AddRanking(is_of_looks) : **found;
}

// A repair for so many changes costs as much as a new tree.
size_t Rankings::MostRepairs() const {
  return std::min(ChangeLog::kKept, scores_.fleet().rows() / kRowsPerRepair + 1);
}

// Shapes that are not asked for any more would make every repair longer. To rank looks anew takes
// longer than to rank rows, which follow from them.
void Rankings::DropIdleTrees(Ranking& ranking) const {
  const size_t most = ranking.is_of_looks ? ChangeLog::kKept : MostRepairs();
  for (size_t tree = 0; tree < RankTrees::kTrees; ++tree) {
    Shape* const shape = ranking.shapes[tree];
    if (shape != nullptr && scores_.fleet().log().end() - ranking.asked_at[tree] > most) {
      Leave(*shape);
    }
  }
}

// What was judged is void under other rules, and when numbers mean other looks.
void Rankings::ForgetOutdated(Ranking& ranking) {
  const uint64_t under = scores_.version() + looks_.version() + scores_.fleet().names_version();
  if (ranking.judged_under != under) {
    ranking.judged.clear();
    for (Shape* shape : ranking.shapes) {
      if (shape != nullptr) scores_.CountAgain(*shape);
    }
  }
  ranking.judged_under = under;
  if (ranking.judged.size() < looks_.end()) {
    ranking.judged.resize(std::max({looks_.end(), ranking.judged.size() * 2, NodeLooks::kFewLooks}),
                          RankTrees::Scores::Filled(kNotJudged));
  }
}

void Rankings::RepairOfRows(Ranking& ranking, size_t tree) {
  const Fleet& fleet = scores_.fleet();
  const ChangeLog& log = fleet.log();
  if (ranking.built_under != scores_.version() || ranking.trees.rows() < fleet.rows() ||
      log.end() - ranking.changes_seen > MostRepairs()) {
    // With room for nodes to come, each of which is a change.
    ranking.trees.Resize(std::bit_ceil(fleet.rows()));
    ranking.built = 0;
    ranking.built_under = scores_.version();
    ranking.changes_seen = log.end();
  }
  // Rows are all over the memory: they are fetched while looks are found out.
  for (uint64_t change = ranking.changes_seen; change < log.end(); ++change) {
    ranking.trees.Prefetch(log.at(change));
  }
  looks_.Follow(fleet);
  ForgetOutdated(ranking);
  if (ranking.changes_seen != log.end()) ranking.best_known = 0;
  if (ranking.changes_seen / kChangesPerLook != log.end() / kChangesPerLook) {
    DropIdleTrees(ranking);
  }
  for (; ranking.changes_seen < log.end(); ++ranking.changes_seen) {
    const uint32_t row = log.at(ranking.changes_seen);
    ranking.trees.Update(row, ScoresOf(ranking, row));
  }
  if ((ranking.built >> tree & 1) != 0) return;
  ranking.trees.Build(tree, [&](size_t row) { return ScoresOf(ranking, row).of[tree]; });
  ranking.built |= uint32_t{1} << tree;
  ranking.best_known &= ~(uint32_t{1} << tree);
}

void Rankings::RepairOfLooks(Ranking& ranking, size_t tree) {
  looks_.Follow(scores_.fleet());
  ForgetOutdated(ranking);
  const ChangeLog& log = looks_.log();
  if (ranking.built_under != ranking.judged_under || (ranking.built >> tree & 1) == 0 ||
      log.end() - ranking.changes_seen > ChangeLog::kKept) {
    DropIdleTrees(ranking);
    ranking.looks.resize(looks_.end());
    std::iota(ranking.looks.begin(), ranking.looks.end(), 0U);
    ranking.row_of_look = ranking.looks;
    RankLooks(ranking);
    ranking.built = kAllTrees;
    ranking.built_under = ranking.judged_under;
    ranking.changes_seen = log.end();
  }
  ranking.row_of_look.resize(ranking.judged.size(), NodeLooks::kNone);
  for (; ranking.changes_seen < log.end(); ++ranking.changes_seen) {
    const uint32_t look = log.at(ranking.changes_seen);
    if (ranking.row_of_look[look] != NodeLooks::kNone || !looks_.has_nodes(look)) continue;
    if (ranking.looks.size() == ranking.trees.rows()) RankLooks(ranking);
    ranking.row_of_look[look] = static_cast<uint32_t>(ranking.looks.size());
    ranking.trees.Enter(ranking.looks.size(), Judge(ranking, look));
    ranking.looks.push_back(look);
    ranking.best_known = 0;
  }
}

// Ranks those of ranking.looks anew that have nodes, with room for as many others.
void Rankings::RankLooks(Ranking& ranking) {
  ranking.row_of_look.resize(ranking.judged.size(), NodeLooks::kNone);
  uint32_t kept = 0;
  for (uint32_t row = 0; row < ranking.looks.size(); ++row) {
    const uint32_t look = ranking.looks[row];
    if (ranking.row_of_look[look] != row) continue;  // it was taken out, and may have another
    ranking.row_of_look[look] = looks_.has_nodes(look) ? kept : NodeLooks::kNone;
    if (looks_.has_nodes(look)) ranking.looks[kept++] = look;
  }
  ranking.looks.resize(kept);
  ranking.trees.Resize(std::bit_ceil(std::max(NodeLooks::kFewLooks, 2 * ranking.looks.size())));
  ranking.looks.reserve(ranking.trees.rows());
  ranking.trees.BuildAll(ranking.looks.size(),
                         [&](size_t row) { return Judge(ranking, ranking.looks[row]); });
  ranking.best_known = 0;
  ranking.given = RankTrees::kNoRow;
}

// What NodeScores::Of says, for each of the shapes. Trees without one may get any score.
RankTrees::Scores Rankings::ScoresOf(Ranking& ranking, size_t row) {
  if (row >= scores_.fleet().rows() || looks_.at(row) == NodeLooks::kNone) {
    return RankTrees::Scores::Filled(RankTrees::kNever);
  }
  RankTrees::Scores scores = Judge(ranking, looks_.at(row));
  const RankTrees::Scores& penalties = PenaltiesOn(ranking, scores_.fleet().room(row).profile);
  for (size_t tree = 0; tree < RankTrees::kTrees; ++tree) {
    scores.of[tree] += penalties.of[tree];
  }
  if (!scores_.has_custom()) return scores;
  for (size_t tree = 0; tree < RankTrees::kTrees; ++tree) {
    if (ranking.shapes[tree] == nullptr || scores.of[tree] == RankTrees::kNever) continue;
    scores.of[tree] += scores_.OfCustom(*ranking.shapes[tree], row);
  }
  return scores;
}

// Nodes that look the same are judged once.
const RankTrees::Scores& Rankings::Judge(Ranking& ranking, size_t look) {
  RankTrees::Scores& scores = ranking.judged[look];
  if (!RankTrees::IsAmong(scores, kNotJudged)) return scores;
  const size_t row = looks_.FirstRow(look);
  const float unusable = scores_.UnusableOn(row);
  for (size_t tree = 0; tree < RankTrees::kTrees; ++tree) {
    if (scores.of[tree] != kNotJudged) continue;
    const Shape* shape = ranking.shapes[tree];
    scores.of[tree] = shape == nullptr ? RankTrees::kNever : scores_.OfRoom(*shape, row, unusable);
  }
  return scores;
}

// What the shapes think of its labels and taints; kNever where these will not do.
const RankTrees::Scores& Rankings::PenaltiesOn(Ranking& ranking, uint32_t profile) const {
  const ProfileTable& profiles = scores_.fleet().profiles();
  if (profile >= ranking.penalties.size()) ranking.penalties.resize(profiles.end());
  Ranking::Penalties& penalties = ranking.penalties[profile];
  if (penalties.version == profiles.version(profile)) return penalties.scores;
  penalties = {.version = profiles.version(profile),
               .scores = RankTrees::Scores::Filled(RankTrees::kNever)};
  for (size_t tree = 0; tree < RankTrees::kTrees; ++tree) {
    if (ranking.shapes[tree] == nullptr) continue;
    const Shape::Verdict& verdict = scores_.VerdictOn(*ranking.shapes[tree], profile);
    if (verdict.misfit == Misfit::kNone) penalties.scores.of[tree] = verdict.penalty;
  }
  return penalties.scores;
}

}  // namespace blixard::scheduler
