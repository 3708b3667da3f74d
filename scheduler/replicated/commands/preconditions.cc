#include "scheduler/replicated/commands/preconditions.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/precondition.h"
#include "scheduler/replicated/store/definitions.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::scheduler::commands {
namespace {

struct NamedSubject {
  Subject kind = Subject::kNone;
  absl::string_view name{};
};

// Each Observe function returns the precondition that the object meets now.
constexpr Precondition kAbsentObject = {.absent = 1};

Precondition ObservePendingVm(const Editor& editor, const VmKey& key) {
  const uint64_t operation = editor.table().FindPending(key);
  if (operation == 0) return kAbsentObject;
  const stored::Submission& request = editor.table().submission(operation);
  const std::vector<NewVm> vms = ReadBatch(request.batch());
  const NewVm& vm = *std::ranges::find(vms, key.name, &NewVm::name);
  return {.id = request.vm(),
          .version = PendingVmVersion(operation, SizeOf(vm), vm.needs, vm.labels),
          .operation = operation,
          .options = VmOptionsVersion(request.options()),
          .guest_options = GuestOptionsVersion(request.config())};
}

Precondition ObserveVm(const Editor& editor, const VmKey& key, const Precondition& expected) {
  const std::optional<KnownVm> vm = editor.state().FindVm(key);
  if (!vm) return ObservePendingVm(editor, key);
  const stored::VmRecord& record = editor.table().vm(static_cast<uint64_t>(vm->id));
  Precondition actual = {.id = static_cast<uint64_t>(vm->id),
                         .options = VmOptionsVersion(record.options()),
                         .guest_options = GuestOptionsVersion(record.config())};
  if (expected.version == 0) return actual;
  std::string needs;
  EncodeNeedsOf(DecodedVm(vm->resources, vm->needs, vm->lifetime_s).config(), needs);
  actual.version = VmVersion(vm->id, vm->resources, needs, editor.state().LabelsOf(key, vm->id));
  return actual;
}

Precondition ObserveNode(const Editor& editor, absl::string_view name) {
  const NodeId id = editor.fleet().Find(name);
  if (id == kNoNode) return kAbsentObject;
  const NodeSpec node = editor.fleet().spec(id);
  std::string traits;
  EncodeTraits(node, traits);
  const NodeId shown = ShownNode(editor.state(), id);
  return {.id = static_cast<uint32_t>(shown), .version = NodeVersion(shown, node.capacity, traits)};
}

Precondition ObserveGroup(const Editor& editor) {
  const Request& request = editor.request();
  const std::string owner =
      request.op == RequestOp::kSetGroup
          ? ""
          : DecodePatch<GroupPatch>(request.body).value_or(GroupPatch{}).owner;
  const GroupTable& groups = editor.state().ledger().groups();
  const auto group = groups.Find(QualifyGroupName({.tenant = owner, .name = request.name}));
  if (!group.ok()) return kAbsentObject;
  return {.version = GroupVersion(RulesOf(groups, *group))};
}

Precondition ObserveTenant(const Editor& editor, absl::string_view name) {
  const TenantTable::Tenant* tenant = editor.state().ledger().tenants().Find(name);
  return {.version = TenantVersion(tenant == nullptr ? TenantQuota{} : tenant->quota)};
}

Precondition ObservePool(const Editor& editor, absl::string_view name) {
  const PoolId pool = editor.fleet().pools().Find(name);
  if (pool == kNoPool) return kAbsentObject;
  return {.version = PoolVersion(editor.fleet().pools().at(pool).spec)};
}

Precondition ObservePolicy(const Editor& editor) {
  const stored::Policy& named = editor.command().set_policy();
  const stored::Record& record = editor.table().FindPolicy(named.kind(), named.name());
  if (record.id() == 0) return kAbsentObject;
  return {.version = RecordVersion(record.policy())};
}

Precondition ObserveSubject(const Editor& editor, const NamedSubject& subject,
                            const Precondition& expected) {
  switch (subject.kind) {
    case Subject::kVm:
      return ObserveVm(editor, {editor.request().tenant, subject.name}, expected);
    case Subject::kNode:
    case Subject::kNodes:
      return ObserveNode(editor, subject.name);
    case Subject::kGroup:
      return ObserveGroup(editor);
    case Subject::kTenant:
      return ObserveTenant(editor, subject.name);
    case Subject::kPool:
      return ObservePool(editor, subject.name);
    case Subject::kPolicy:
      return ObservePolicy(editor);
    case Subject::kSettings:
      return {.version = RecordVersion(editor.table().cluster().settings())};
    case Subject::kNone:
      break;
  }
  return kAbsentObject;
}

bool AppliesTo(const Precondition& expected, Subject kind) {
  const bool has_id = kind == Subject::kVm || kind == Subject::kNode || kind == Subject::kNodes;
  const bool needs_vm = (expected.operation | expected.options | expected.guest_options) != 0;
  const bool may_be_absent =
      (kind == Subject::kPool || kind == Subject::kPolicy) && expected.version == 0;
  return kind != Subject::kNone && (expected.id == 0 || has_id) &&
         (!needs_vm || kind == Subject::kVm) && (expected.absent == 0 || may_be_absent);
}

// Completes a sentence about an existing object. Empty: it is as expected.
absl::string_view FindMismatch(const Precondition& expected, const Precondition& actual) {
  const auto differs = [&](uint64_t Precondition::* field) {
    return expected.*field != 0 && expected.*field != actual.*field;
  };
  if (differs(&Precondition::absent)) return "was created in the meantime";
  if (differs(&Precondition::id)) return "was replaced by another of the same name";
  if (differs(&Precondition::operation)) return "was placed or replaced since it was read";
  if (differs(&Precondition::version)) return "has changed since that version was read";
  if (differs(&Precondition::options) || differs(&Precondition::guest_options))
    return "has other options than when it was read";
  return "";
}

// Only the errors of lifecycle requests have to name their object.
std::string MentionSubject(const Editor& editor, const NamedSubject& subject) {
  if (editor.request().op != RequestOp::kLifecycle) return "it";
  if (subject.kind == Subject::kSettings) return "a cluster setting";
  if (subject.kind == Subject::kPolicy) {
    const bool is_budget = editor.command().set_policy().kind() == stored::Policy::GROUP;
    return is_budget ? "the group's disruption budget" : "a limit of the tenant";
  }
  const char* const noun = subject.kind == Subject::kVm     ? "VM"
                           : subject.kind == Subject::kPool ? "pool"
                                                            : "node";
  return absl::StrCat(noun, " \"", subject.name.substr(0, kMaxNameBytes), "\"");
}

Result CheckSubject(const Editor& editor, const NamedSubject& subject,
                    const Precondition& expected) {
  if (!AppliesTo(expected, subject.kind))
    return Refuse(OutcomeCode::kBadArgument, "the precondition does not apply to this object");
  const Precondition actual = ObserveSubject(editor, subject, expected);
  if (actual.absent != 0 && expected.absent == 0) {
    if (editor.request().op != RequestOp::kLifecycle) return {.code = OutcomeCode::kNotFound};
    return Refuse(OutcomeCode::kNotFound, MentionSubject(editor, subject), " not found");
  }
  const absl::string_view mismatch = FindMismatch(expected, actual);
  if (mismatch.empty()) return {};
  return Refuse(OutcomeCode::kStaleVersion, MentionSubject(editor, subject), " ", mismatch,
                "; read it again and retry");
}

template <class Patch>
uint64_t IfVersionIn(absl::string_view body) {
  const std::optional<Patch> patch = DecodePatch<Patch>(body);
  return patch ? patch->if_version : 0;
}

uint64_t IfVersionOf(const Request& request) {
  switch (request.op) {
    case RequestOp::kPatchVm:
      return IfVersionIn<VmPatch>(request.body);
    case RequestOp::kPatchNode:
      return IfVersionIn<NodePatch>(request.body);
    case RequestOp::kPatchGroup:
      return IfVersionIn<GroupPatch>(request.body);
    case RequestOp::kPatchTenant:
      return IfVersionIn<TenantPatch>(request.body);
    default:
      return 0;
  }
}

}  // namespace

Result CheckPreconditions(const Editor& editor, Subject subject) {
  const Request& request = editor.request();
  if (const uint64_t version = IfVersionOf(request); version != 0) {
    Result held = CheckSubject(editor, {subject, request.name}, {.version = version});
    if (!held.ok()) return held;
  }
  if (request.preconditions.empty()) return {};
  const Body& body = editor.command();
  const auto& nodes = (body.has_drain_nodes() ? body.drain_nodes() : body.fence_nodes()).nodes();
  const int objects = subject == Subject::kNodes ? nodes.size() : 1;
  if (const size_t count = CountPreconditions(request.preconditions);
      count != static_cast<size_t>(objects))
    return Refuse(OutcomeCode::kBadArgument, "preconditions: want 0 or ", objects, ", got ", count);
  for (int i = 0; i < objects; ++i) {
    const absl::string_view name =
        subject == Subject::kNodes ? absl::string_view(nodes[i].name()) : request.name;
    Result held = CheckSubject(editor, {subject, name}, PreconditionAt(request.preconditions, i));
    if (!held.ok()) return held;
  }
  return {};
}

}  // namespace blixard::scheduler::commands
