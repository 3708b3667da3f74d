// Replaces or patches a tenant's quota.

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/definitions.h"

namespace blixard::scheduler {
namespace {

OutcomeCode Store(const CommandContext& context, absl::string_view quota) {
  const absl::Status status = SetEncodedQuota(context.state.ledger(), context.request.name, quota);
  if (status.ok()) context.LogDefinition(stored::Definition::QUOTA, context.request.name, quota);
  return CodeOf(status);
}

}  // namespace

OutcomeCode commands::SetQuota(const CommandContext& context) {
  return Store(context, context.request.body);
}

OutcomeCode commands::PatchTenant(const CommandContext& context) {
  const auto patch = DecodePatch<TenantPatch>(context.request.body);
  if (!patch) return OutcomeCode::kInvalid;
  const TenantTable::Tenant* tenant = context.state.ledger().tenants().Find(context.request.name);
  TenantQuota quota = tenant == nullptr ? TenantQuota{} : tenant->quota;
  if (IsStale(patch->if_version, TenantVersion(quota))) return OutcomeCode::kStaleVersion;

  ApplyPatch(*patch, quota);
  const absl::Status valid = ValidateQuota("quota", quota);
  if (!valid.ok()) return context.Fail(OutcomeCode::kBadArgument, valid.message());
  std::string encoded;
  EncodeQuota(quota, encoded);
  return Store(context, encoded);
}

}  // namespace blixard::scheduler
