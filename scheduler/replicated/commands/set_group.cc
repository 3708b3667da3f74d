// Creates, patches and deletes placement groups.

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/owned_groups.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/definitions.h"

namespace blixard::scheduler {
namespace {

// Creates the group, or deletes it if there are no rules.
OutcomeCode Store(const CommandContext& context, const std::string& name, absl::string_view rules) {
  const absl::Status status = SetEncodedGroup(context.state.ledger(), name, rules);
  if (!status.ok()) return CodeOf(status);
  OwnedGroups& owned = context.state.owned_groups();
  rules.empty() ? owned.Remove(name) : owned.Add(name);
  context.LogDefinition(stored::Definition::GROUP, name, rules);
  return OutcomeCode::kOk;
}

std::optional<GroupPatch> PatchOf(const Request& request) {
  auto patch = DecodePatch<GroupPatch>(request.body);
  return patch && TenantKey(patch->owner) == request.tenant ? patch : std::nullopt;
}

std::string NameOf(const Request& request, const GroupPatch& patch) {
  return QualifyGroupName({.tenant = patch.owner, .name = request.name});
}

std::string Encoded(const std::vector<GroupRule>& rules) {
  std::string bytes;
  EncodeRules(rules, bytes);
  return bytes;
}

}  // namespace

OutcomeCode commands::SetGroup(const CommandContext& context) {
  return Store(context, std::string(context.request.name), context.request.body);
}

OutcomeCode commands::CreateGroup(const CommandContext& context) {
  const std::optional<GroupPatch> patch = PatchOf(context.request);
  if (!patch) return OutcomeCode::kInvalid;
  const absl::Status valid = ValidateRules("rules", patch->rules.set);
  if (!valid.ok()) return context.Fail(OutcomeCode::kBadArgument, valid.message());
  if (!patch->owner.empty() &&
      context.state.owned_groups().Count(patch->owner) >= kMaxGroupsPerTenant) {
    return context.Fail(OutcomeCode::kLimitReached,
                        absl::StrCat("a tenant may own at most ", kMaxGroupsPerTenant, " groups"));
  }
  return Store(context, NameOf(context.request, *patch), Encoded(patch->rules.set));
}

OutcomeCode commands::DeleteGroup(const CommandContext& context) {
  const std::optional<GroupPatch> patch = PatchOf(context.request);
  return patch ? Store(context, NameOf(context.request, *patch), "") : OutcomeCode::kInvalid;
}

OutcomeCode commands::PatchGroup(const CommandContext& context) {
  const std::optional<GroupPatch> patch = PatchOf(context.request);
  if (!patch) return OutcomeCode::kInvalid;
  Ledger& ledger = context.state.ledger();
  const std::string name = NameOf(context.request, *patch);
  const absl::StatusOr<GroupTable::GroupId> group = ledger.groups().Find(name);
  if (!group.ok()) return OutcomeCode::kNotFound;
  std::vector<GroupRule> rules = RulesOf(ledger.groups(), *group);
  if (IsStale(patch->if_version, GroupVersion(rules))) return OutcomeCode::kStaleVersion;

  ApplyPatch(*patch, rules);
  const absl::Status status = ledger.SetGroupRules(name, rules);
  if (!status.ok()) return context.Fail(OutcomeCode::kBadArgument, status.message());
  context.LogDefinition(stored::Definition::GROUP, name, Encoded(rules));
  context.decision.mutable_definitions(0)->set_replaces_rules(true);
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
