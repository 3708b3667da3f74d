#include "scheduler/replicated/store/lifecycle_booking.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "glog/logging.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

// Calls `use` with the hold's claim. Returns false if the hold is malformed.
bool WithClaim(const stored::Hold& hold, SpecCache& specs, Ledger& ledger,
               absl::FunctionRef<bool(const Claim&)> use) {
  if (!IsValidResources(ResourcesOf(hold)) || !specs.IsValid(hold.needs())) return false;
  const DecodedVm decoded(ResourcesOf(hold), specs.Find(hold.needs()));
  absl::string_view owner;  // only a tenant may name its own groups
  for (const std::string& group : decoded.config().groups)
    owner = std::max(owner, SplitGroupName(group).tenant);
  absl::StatusOr<Claim> claim = ledger.Resolve(decoded.For(owner));
  if (!claim.ok()) return false;
  claim->counts_for_tenant = false;
  return use(*claim);
}

}  // namespace

bool BookHold(const stored::Hold& hold, SpecCache& specs, Ledger& ledger) {
  if (!IsBooked(hold)) return ledger.fleet().Contains(NodeId{hold.node()});
  return WithClaim(hold, specs, ledger, [&](const Claim& claim) {
    const bool is_possible = ledger.fleet().CanRestore(claim.demand, HoldingOf(hold));
    is_possible ? ledger.Restore(claim, HoldingOf(hold)) : ledger.Drop(claim);
    return is_possible;
  });
}

void ReleaseHold(const stored::Hold& hold, SpecCache& specs, Ledger& ledger) {
  if (!IsBooked(hold)) return;
  CHECK(WithClaim(hold, specs, ledger, [&](const Claim& claim) {
    ledger.Leave(claim, HoldingOf(hold));
    return true;
  }));
}

bool BookRecord(const stored::Record* before, const stored::Record* after, SpecCache& specs,
                Ledger& ledger) {
  if (before == nullptr && after == nullptr) return true;
  const stored::Record& either = after ? *after : *before;
  if (either.has_node()) {
    const NodeId node{static_cast<uint32_t>(either.id())};
    if (either.id() > UINT32_MAX || !ledger.fleet().Contains(node)) return after == nullptr;
    const bool is_unavailable = after && IsUnavailable(after->node());
    if (ledger.fleet().is_unavailable(node) != is_unavailable)
      ledger.SetUnavailable(node, is_unavailable);
  }
  if (!either.has_hold()) return true;
  if (before && before->hold().node() != either.hold().node()) return false;
  if (before) ReleaseHold(before->hold(), specs, ledger);
  if (!after || BookHold(after->hold(), specs, ledger)) return true;
  if (before) CHECK(BookHold(before->hold(), specs, ledger));
  return false;
}

}  // namespace blixard::scheduler
