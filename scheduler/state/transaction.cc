#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

Transaction::~Transaction() {
  const auto unwind = [](const Journal::Action*& stack, const Journal::Action* end) {
    for (; stack != end; stack = stack->previous) stack->run(*stack);
  };
  unwind(journal_.undo_, mark_);
  if (--journal_.depth_ > 0) return;
  unwind(journal_.cleanup_, nullptr);
  journal_.undo_ = nullptr;
  journal_.arena_.Reset();
}

absl::StatusOr<Claim> Transaction::Resolve(const VmRequest& request) {
  absl::StatusOr<Claim> claim = journal_.ledger_.Resolve(request);
  if (claim.ok()) DropAtEnd(*claim);
  return claim;
}

void Transaction::Allocate(const Claim& claim, const Holding& holding) {
  Ledger& ledger = journal_.ledger_;
  if (claim.until > 0) SaveBusyUntil(holding.node);
  ledger.Restore(claim, holding);
  OnRollback([&ledger, claim, holding] { ledger.Uncount(claim, holding); });
}

void Transaction::Release(const Claim& claim, const Holding& holding) {
  Ledger& ledger = journal_.ledger_;
  SaveBusyUntil(holding.node);
  ledger.Uncount(claim, holding);
  OnRollback([&ledger, claim, holding] { ledger.Restore(claim, holding); });
  DropAtEnd(claim);
}

void Transaction::SetUnavailable(NodeId node, bool unavailable) {
  Ledger& ledger = journal_.ledger_;
  const bool before = ledger.fleet().is_unavailable(node);
  ledger.SetUnavailable(node, unavailable);
  OnRollback([&ledger, node, before] { ledger.SetUnavailable(node, before); });
}

// Unused tenants and implicit groups are removed last, because undo actions refer to their IDs.
void Transaction::DropAtEnd(const Claim& claim) {
  if (claim.tenant == TenantTable::TenantId{} && claim.group_count == 0) return;
  journal_.Push(journal_.cleanup_, [&ledger = journal_.ledger_, claim] { ledger.Drop(claim); });
}

// The value is a running maximum, so releasing a VM does not undo its effect.
void Transaction::SaveBusyUntil(NodeId node) {
  Save(journal_.ledger_.fleet_.busy_until_[Fleet::RowOf(node)]);
}

}  // namespace blixard::scheduler
