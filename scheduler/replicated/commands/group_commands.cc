// Creates, patches and deletes placement groups.

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/planning/next_step.h"
#include "scheduler/replicated/store/definitions.h"

namespace blixard::scheduler::commands {
namespace {

// O(pending requests).
bool HasPendingMember(const Editor& editor, const std::string& group) {
  bool has_member = false;
  editor.table().records().Scan(RecordKind::kSubmission, 0, [&](const stored::Record& record) {
    if (record.submission().batch().find(group) == std::string::npos) return true;
    for (const NewVm& vm : ReadBatch(record.submission().batch())) {
      const SharedNeeds needs = editor.state().specs().Find(vm.needs);
      has_member |= needs && std::ranges::contains(needs->groups, group);
    }
    return !has_member;
  });
  return has_member;
}

// Creates the group, or deletes it and its budget if there are no rules.
Result StoreGroup(Editor& editor, const std::string& name, absl::string_view rules) {
  if (rules.empty() && editor.state().ledger().groups().Find(name).ok() &&
      HasPendingMember(editor, name))
    return Refuse(OutcomeCode::kNodeNotEmpty, "a pending VM or a reservation belongs to it");
  const absl::Status status = editor.SetGroup(name, rules);
  if (absl::IsFailedPrecondition(status) && rules.empty()) {
    const std::string step = lifecycle::AdviseOnMembers(editor, name);
    if (!step.empty())
      return Refuse(CodeOf(status), "cannot remove group \"", editor.request().name,
                    "\" while it has VMs; ", step);
  }
  if (status.ok() && rules.empty())
    editor.Erase(RecordKind::kPolicy, editor.table().FindPolicy(stored::Policy::GROUP, name).id());
  return {.code = CodeOf(status)};
}

std::optional<GroupPatch> PatchOf(const Request& request) {
  auto patch = DecodePatch<GroupPatch>(request.body);
  return patch && TenantKey(patch->owner) == request.tenant ? patch : std::nullopt;
}

std::string NameOf(const Request& request, const GroupPatch& patch) {
  return QualifyGroupName({.tenant = patch.owner, .name = request.name});
}

}  // namespace

Result SetGroup(Editor& editor) {
  return StoreGroup(editor, std::string(editor.request().name), editor.request().body);
}

Result CreateGroup(Editor& editor) {
  const std::optional<GroupPatch> patch = PatchOf(editor.request());
  if (!patch) return {.code = OutcomeCode::kInvalid};
  const absl::Status valid = ValidateRules("rules", patch->rules.set);
  if (!valid.ok()) return Refuse(OutcomeCode::kBadArgument, valid.message());
  if (!patch->owner.empty() &&
      editor.state().owned_groups().Count(patch->owner) >= kMaxGroupsPerTenant)
    return Refuse(OutcomeCode::kLimitReached, "a tenant may own at most ", kMaxGroupsPerTenant,
                  " groups");
  std::string rules;
  EncodeRules(patch->rules.set, rules);
  return StoreGroup(editor, NameOf(editor.request(), *patch), rules);
}

Result DeleteGroup(Editor& editor) {
  const std::optional<GroupPatch> patch = PatchOf(editor.request());
  if (!patch) return {.code = OutcomeCode::kInvalid};
  return StoreGroup(editor, NameOf(editor.request(), *patch), "");
}

Result PatchGroup(Editor& editor) {
  const std::optional<GroupPatch> patch = PatchOf(editor.request());
  if (!patch) return {.code = OutcomeCode::kInvalid};
  const GroupTable& groups = editor.state().ledger().groups();
  const std::string name = NameOf(editor.request(), *patch);
  const absl::StatusOr<GroupTable::GroupId> group = groups.Find(name);
  if (!group.ok()) return {.code = OutcomeCode::kNotFound};
  std::vector<GroupRule> rules = RulesOf(groups, *group);
  ApplyPatch(*patch, rules);
  const absl::Status status = editor.ReplaceRules(name, rules);
  return status.ok() ? Result{} : Refuse(OutcomeCode::kBadArgument, status.message());
}

}  // namespace blixard::scheduler::commands
