#include "scheduler/replicated/store/lifecycle_booking.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "glog/logging.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

// Returns nullopt if the hold is malformed. The claim has no spec.
std::optional<Claim> ResolveHold(const stored::Hold& hold, SpecCache& specs,
                                 Transaction& transaction) {
  Resources checked = ResourcesOf(hold);
  if (hold.kind() == stored::Hold::SHRINK) {
    checked.vcpu_milli = std::max(checked.vcpu_milli, 1U);
    checked.memory_mib = std::max(checked.memory_mib, 1U);
  }
  if (!IsValidResources(checked) || !specs.IsValid(hold.needs())) return std::nullopt;
  const DecodedVm decoded(ResourcesOf(hold), specs.Find(hold.needs()));
  absl::string_view owner;  // only a tenant may name its own groups
  for (const std::string& group : decoded.config().groups)
    owner = std::max(owner, SplitGroupName(group).tenant);
  if (hold.counts_toward_quota()) owner = hold.tenant();
  absl::StatusOr<Claim> claim = transaction.Resolve(decoded.For(owner));
  if (!claim.ok()) return std::nullopt;
  claim->counts_for_tenant = hold.counts_toward_quota();
  claim->counts_for_pools =
      hold.counts_toward_quota() || hold.keeps_pools() || hold.kind() == stored::Hold::RESERVATION;
  claim->vm = nullptr;
  return *claim;
}

// Only the record decides, so a hold that was stored at a lower level is released as it was booked.
bool ChargeSize(const stored::Hold& hold, int32_t sign, SpecCache& specs,
                Transaction& transaction) {
  if (!hold.charges_size()) return true;
  TenantAmounts amounts = {.vcpu_milli = hold.vcpu_milli(), .memory_mib = hold.memory_mib()};
  if (hold.kind() == stored::Hold::TERMINATING) {
    const DecodedVm decoded(ResourcesOf(hold), specs.Find(hold.needs()));
    const auto& gpus = decoded.config().spec.devices;
    amounts.vms = 1;
    amounts.device_thousandths = uint64_t{gpus.count} * gpus.share;
  }
  return transaction.BookQuota(hold.tenant(), amounts, sign);
}

// The size of an unknown guest is not booked, so nothing says how much its node has left.
bool TakesNoVms(const stored::NodeRecord& node) {
  return !IsHealthy(node) || node.storage_lost() || !node.unknown_vms().empty();
}

// A preempted VM has no node while it waits, but its disks still fill their pool.
bool BookPreempted(const stored::Record* record, int32_t sign, SpecCache& specs,
                   Transaction& transaction) {
  if (record == nullptr || record->submission().vm() == 0) return true;
  const Fleet& fleet = transaction.ledger().fleet();
  for (const NewVm& vm : ReadBatch(record->submission().batch())) {
    const std::optional<DecodedVm> decoded = specs.Decode(vm.resources, vm.needs);
    if (!decoded || !fleet.CheckPoolsExist(decoded->config().spec).ok()) return false;
    transaction.BookPools({.demand = fleet.Count(decoded->config().spec)}, sign);
  }
  return true;
}

}  // namespace

bool BookHold(const stored::Hold& hold, SpecCache& specs, Transaction& transaction) {
  const Fleet& fleet = transaction.ledger().fleet();
  if (!IsBooked(hold)) return fleet.Contains(NodeId{hold.node()});
  const std::optional<Claim> claim = ResolveHold(hold, specs, transaction);
  if (!claim || !fleet.CanRestore(claim->demand, HoldingOf(hold))) return false;
  if (!ChargeSize(hold, 1, specs, transaction)) return false;
  transaction.Allocate(*claim, HoldingOf(hold));
  return true;
}

void ReleaseHold(const stored::Hold& hold, SpecCache& specs, Transaction& transaction) {
  if (!IsBooked(hold)) return;
  transaction.Release(ResolveHold(hold, specs, transaction).value(), HoldingOf(hold));
  CHECK(ChargeSize(hold, -1, specs, transaction));
}

NodeId FindLastNode(const Fleet& fleet, const stored::Disks& disks) {
  const NodeId node{disks.node()};
  const bool is_same =
      fleet.Contains(node) && fleet.registration(node) == RegistrationId{disks.node_registration()};
  return is_same ? node : kNoNode;
}

bool BookDisks(const stored::Disks& disks, int32_t sign, Transaction& transaction) {
  const NodeId node = FindLastNode(transaction.ledger().fleet(), disks);
  return transaction.BookDisk({.tenant = disks.tenant(),
                               .quota_gib = disks.quota_gib(),
                               .pool = disks.pool(),
                               .pool_gib = disks.pool_gib(),
                               .node = node,
                               .node_gib = node == kNoNode ? 0 : disks.node_gib()},
                              sign);
}

bool BookRecord(const stored::Record* before, const stored::Record* after, SpecCache& specs,
                Journal& journal) {
  if (before == nullptr && after == nullptr) return true;
  const stored::Record& either = after ? *after : *before;
  Transaction transaction(journal);
  const Fleet& fleet = transaction.ledger().fleet();
  if (either.has_node()) {
    const NodeId node{static_cast<uint32_t>(either.id())};
    if (either.id() > UINT32_MAX || !fleet.Contains(node)) return after == nullptr;
    const bool is_unavailable = after && TakesNoVms(after->node());
    if (fleet.is_unavailable(node) != is_unavailable)
      transaction.SetUnavailable(node, is_unavailable);
  } else if (either.has_host()) {
    const NodeId node{static_cast<uint32_t>(either.id())};
    if (fleet.Contains(node))
      transaction.SetCpuFeatures(node, after ? after->host().cpu_features() : "");
  } else if (either.has_cluster()) {
    const uint32_t percent = after ? after->cluster().settings().failover_reserve_percent() : 0;
    if (percent > Fleet::kMaxFailoverReservePercent) return false;
    transaction.SetFailoverReserve(percent);
  } else if (either.has_submission()) {
    if (!BookPreempted(before, -1, specs, transaction) ||
        !BookPreempted(after, 1, specs, transaction))
      return false;
  } else if (either.has_disks()) {
    if (before && !BookDisks(before->disks(), -1, transaction)) return false;
    if (after && !BookDisks(after->disks(), 1, transaction)) return false;
  } else if (either.has_hold()) {
    if (before && before->hold().node() != either.hold().node()) return false;
    if (before) ReleaseHold(before->hold(), specs, transaction);
    if (after && !BookHold(after->hold(), specs, transaction)) return false;
  }
  transaction.Commit();
  return true;
}

}  // namespace blixard::scheduler
