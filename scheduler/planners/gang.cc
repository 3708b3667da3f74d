#include "scheduler/planners/gang.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "scheduler/index/node_set.h"
#include "scheduler/planners/affinity_domains.h"
#include "scheduler/planners/gang_analysis.h"

namespace blixard::scheduler {
namespace {

using End = GangPlan::End;
using Rows = std::vector<uint64_t>;
using RuleView = GroupTable::RuleView;

// The placements that the greedy passes may try together. Backtracking gets as many again.
constexpr size_t kSteps = 4000;
constexpr size_t kStepsPerVm = 16;
constexpr size_t kMaxPromotions = 8;

class GangSearch {
 public:
  GangSearch(Engine& engine, absl::Span<const VmToPlace> vms,
             absl::FunctionRef<bool()> is_cancelled)
      : engine_(engine), vms_(vms), is_cancelled_(is_cancelled), decisions_(vms.size()) {}

  // kPlaced leaves the placements booked in the enclosing transaction.
  End Run(size_t at_least) {
    for (const VmToPlace& vm : vms_) {
      if (MustStop()) return End::kGaveUp;
      if (FitsAlone(vm)) order_.push_back(&vm);
    }
    if (order_.size() < at_least) return End::kNoFit;
    spare_ = order_.size() - at_least;
    if (!MayFit(engine_, order_, spare_)) return End::kNoFit;
    const Proof proof = FindProof(engine_.ledger, order_);
    if (TryGreedily()) return End::kPlaced;
    if (is_over_quota_ || (proof == Proof::kDomains && !MustStop())) return End::kNoFit;
    backtracks_ = true;
    steps_ = 0;
    if (TryInOrder(SizeOrder::kLargestFirst)) return End::kPlaced;
    return is_over_quota_ || (proof != Proof::kNone && !MustStop()) ? End::kNoFit : End::kGaveUp;
  }

  // After kPlaced: gives the VMs that were left out the remaining room, or a reason.
  std::vector<Decision> Finish(Transaction& transaction) {
    for (size_t i = 0; i < vms_.size(); ++i) {
      if (!decisions_[i].is_placed()) decisions_[i] = PlanPlacement(engine_, transaction, vms_[i]);
    }
    return std::move(decisions_);
  }

 private:
  // The members from `depth` on are still to be placed, and `spare` of them may be left out.
  struct Position {
    size_t depth = 0;
    size_t spare = 0;
  };

  bool MustStop() const {
    return is_over_quota_ || steps_ > kSteps + kStepsPerVm * vms_.size() || budget_.IsExhausted() ||
           is_cancelled_();
  }

  // Ignores groups, because other members can make a spread rule admit the VM.
  bool FitsAlone(VmToPlace vm) {
    vm.claim.group_count = 0;
    Transaction trial(engine_.journal);
    return PlanPlacement(engine_, trial, vm).is_placed();
  }

  bool TryInOrder(SizeOrder order) {
    SortGang(order_, order);
    return Place({.spare = spare_}, nullptr);
  }

  bool TryGreedily() {
    if (TryInOrder(SizeOrder::kLargestFirst)) return true;
    if (spare_ > 0 && TryInOrder(SizeOrder::kSmallestFirst)) return true;
    for (size_t i = 0; i < kMaxPromotions && !MustStop() && PromoteBlocked(); ++i) {
      if (Place({.spare = spare_}, nullptr)) return true;
    }
    return false;
  }

  // Moves the blocked member and its twins ahead of all but the running VMs. False: no change.
  bool PromoteBlocked() {
    const auto goes_first = [&](const VmToPlace* vm) {
      return vm->is_running || AreInterchangeable(*vm, *blocked_);
    };
    if (blocked_ == nullptr || std::ranges::is_partitioned(order_, goes_first)) return false;
    auto front = order_.begin();
    for (auto vm = order_.begin(); vm != order_.end(); ++vm) {
      if (goes_first(*vm)) std::rotate(front++, vm, vm + 1);
    }
    return true;
  }

  // Places the remaining members, or changes nothing. The previous member has failed on the rows of
  // `tried`, so an interchangeable member need not try them.
  bool Place(Position at, const Rows* tried) {
    if (at.depth == order_.size()) return true;
    VmToPlace vm = *order_[at.depth];
    if (tried != nullptr && AreInterchangeable(vm, *order_[at.depth - 1])) {
      vm.claim.excluded_rows = tried;
    }
    Decision& decision = decisions_[static_cast<size_t>(order_[at.depth] - vms_.data())];
    Rows excluded;
    do {
      if (MustStop()) return false;
      ++steps_;
      Transaction attempt(engine_.journal);
      decision = PlanPlacement(engine_, attempt, vm);
      if (decision.is_placed() && Place({at.depth + 1, at.spare}, vm.claim.excluded_rows)) {
        attempt.Commit();
        return true;
      }
    } while (decision.is_placed() && RuleOut(at, decision.holding.node, vm, excluded));

    if (!decision.is_placed() && excluded.empty()) blocked_ = order_[at.depth];
    // If every member is needed, the quota does not depend on the arrangement.
    is_over_quota_ |= spare_ == 0 && decision.verdict == Decision::Verdict::kOverQuota;
    if (at.spare == 0 || (decision.is_placed() && !backtracks_)) return false;
    if (decision.is_placed() && vm.is_running) return false;  // Finish would adopt it anyway
    decision = {};
    return Place({at.depth + 1, at.spare - 1}, vm.claim.excluded_rows);
  }

  // After a dead end with `vm` on `node`, makes it skip that node, or its whole domain in a greedy
  // pass. `excluded` stores the rows. False: this member has nothing else to try.
  bool RuleOut(Position at, NodeId node, VmToPlace& vm, Rows& excluded) {
    if (vm.node != kNoNode || MustStop()) return false;
    const Ledger& ledger = engine_.ledger;
    const std::optional<RuleView> affinity = FindOpenAffinity(ledger, vm.claim);
    const bool skips_domain = !backtracks_ && affinity && blocked_ != nullptr &&
                              HasRule(ledger, blocked_->claim, *affinity);
    if (!backtracks_ && !skips_domain) return false;
    if (excluded.empty()) {
      if (vm.claim.excluded_rows != nullptr) excluded = *vm.claim.excluded_rows;
      excluded.resize(ledger.fleet().rows() / 64 + 1);
      vm.claim.excluded_rows = &excluded;
      if (affinity) {
        ExcludeSmallDomains(engine_, *affinity, GangMembers(order_).subspan(at.depth), at.spare,
                            excluded);
      }
    }
    SetBit(absl::MakeSpan(excluded), Fleet::RowOf(node), true);
    if (skips_domain) AddDomainRows(*affinity, affinity->DomainOf(Fleet::RowOf(node)), excluded);
    return true;
  }

  Engine& engine_;
  const absl::Span<const VmToPlace> vms_;
  const absl::FunctionRef<bool()> is_cancelled_;
  const WorkBudget budget_{engine_};
  std::vector<Decision> decisions_;      // parallel to vms_
  std::vector<const VmToPlace*> order_;  // the VMs that fit alone
  size_t spare_ = 0;                     // how many of them may be left out
  const VmToPlace* blocked_ = nullptr;   // the latest one that found no node
  size_t steps_ = 0;
  bool backtracks_ = false;
  bool is_over_quota_ = false;
};

}  // namespace

GangPlan PlanGang(Engine& engine, Transaction& transaction, absl::Span<const VmToPlace> vms,
                  size_t at_least, absl::FunctionRef<bool()> is_cancelled) {
  GangSearch search(engine, vms, is_cancelled);
  const End end = search.Run(at_least);
  if (end != End::kPlaced) return {.end = end};
  return {.end = end, .decisions = search.Finish(transaction)};
}

}  // namespace blixard::scheduler
