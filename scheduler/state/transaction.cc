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
  if (claim.demand.storage_pool == kNodesDefaultPool)
    return Allocate(BindDisk(claim, holding.node), holding);
  Ledger& ledger = journal_.ledger_;
  ledger.Restore(claim, holding);
  OnRollback([&ledger, claim, holding] { ledger.Uncount(claim, holding); });
}

void Transaction::Release(const Claim& claim, const Holding& holding) {
  if (claim.demand.storage_pool == kNodesDefaultPool)
    return Release(BindDisk(claim, holding.node), holding);
  Ledger& ledger = journal_.ledger_;
  ledger.Uncount(claim, holding);
  OnRollback([&ledger, claim, holding] { ledger.Restore(claim, holding); });
  DropAtEnd(claim);
}

absl::string_view Transaction::Copy(absl::string_view text) {
  char* const copy = static_cast<char*>(arena().TryAllocate(text.size() + 1, 1));
  CHECK(copy != nullptr) << "out of memory";
  return {copy, text.copy(copy, text.size())};
}

Claim Transaction::BindDisk(Claim claim, NodeId node) const {
  claim.demand = ledger().fleet().BindDisk(claim.demand, node);
  return claim;
}

void Transaction::BookPools(const Claim& claim, int32_t sign) {
  Ledger& ledger = journal_.ledger_;
  ledger.CountPools(claim, sign);
  OnRollback([&ledger, claim, sign] { ledger.CountPools(claim, -sign); });
}

bool Transaction::BookQuota(absl::string_view tenant, const TenantAmounts& amounts, int32_t sign) {
  TenantTable& tenants = journal_.ledger_.tenants_;
  const absl::StatusOr<TenantTable::TenantId> found = tenants.FindOrAdd(tenant);
  if (!found.ok()) return false;
  DropAtEnd({.tenant = *found});
  tenants.Count(*found, amounts, sign);
  OnRollback([&tenants, id = *found, amounts, sign] { tenants.Count(id, amounts, -sign); });
  return true;
}

bool Transaction::BookDisk(DiskBooking disk, int32_t sign) {
  Ledger& ledger = journal_.ledger_;
  if (sign > 0 && disk.node_gib > 0 &&
      !ledger.fleet().CanAdopt(disk.node, {.resources = {.disk_gib = disk.node_gib}}))
    return false;
  if (!BookQuota(disk.tenant, {.disk_gib = disk.quota_gib}, sign)) return false;
  disk.pool = Copy(disk.pool);
  const auto count = [&ledger, disk](int32_t times) {
    Fleet& fleet = ledger.fleet_;
    if (disk.pool_gib > 0) fleet.pools_.CountUnclaimed(disk.pool, times * int64_t{disk.pool_gib});
    if (disk.node_gib > 0) fleet.CountDisk(disk.node, disk.node_gib, times);
  };
  count(sign);
  OnRollback([count, sign] { count(-sign); });
  return true;
}

void Transaction::SetCpuFeatures(NodeId node, absl::string_view features) {
  Ledger& ledger = journal_.ledger_;
  const absl::string_view current = ledger.fleet().cpu_features(Fleet::RowOf(node));
  if (current == features) return;
  const absl::string_view before = Copy(current);
  ledger.SetCpuFeatures(node, features);
  OnRollback([&ledger, node, before] { ledger.SetCpuFeatures(node, before); });
}

void Transaction::SetUnavailable(NodeId node, bool unavailable) {
  Ledger& ledger = journal_.ledger_;
  const bool before = ledger.fleet().is_unavailable(node);
  ledger.SetUnavailable(node, unavailable);
  OnRollback([&ledger, node, before] { ledger.SetUnavailable(node, before); });
}

void Transaction::SetFailoverReserve(uint32_t percent) {
  Save(journal_.ledger_.fleet_.reserve_percent_);
  journal_.ledger_.SetFailoverReserve(percent);
}

// Unused tenants and implicit groups are removed last, because undo actions refer to their IDs.
void Transaction::DropAtEnd(const Claim& claim) {
  if (claim.tenant == TenantTable::TenantId{} && claim.group_count == 0) return;
  journal_.Push(journal_.cleanup_, [&ledger = journal_.ledger_, claim] { ledger.Drop(claim); });
}

}  // namespace blixard::scheduler
