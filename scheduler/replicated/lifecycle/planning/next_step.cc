#include "scheduler/replicated/lifecycle/planning/next_step.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "scheduler/filter/constraint.h"
#include "scheduler/model/group_name.h"
#include "scheduler/operations/rule_excess.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/lifecycle/editor/holds.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/move_groups.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Valid names and keys have no character that a shell interprets, but they can look like flags.
std::string Run(absl::string_view command, absl::string_view name, absl::string_view flags = "") {
  if (absl::StartsWith(name, "-"))
    return absl::StrCat("run blixardctl ", command, flags, " -- ", name);
  return absl::StrCat("run blixardctl ", command, " ", name, flags);
}

std::string Flag(absl::string_view flag, absl::string_view value) {
  return absl::StrCat(" ", flag, absl::StartsWith(value, "-") ? "=" : " ", value);
}

absl::string_view TenantOf(const PlacedVmRecord& guest) {
  return guest.record.tenant().empty() ? kDefaultTenant : guest.record.tenant();
}

// The operator's context may imply another tenant, so even the default one is named.
std::string NameOf(const PlacedVmRecord& guest) {
  return absl::StrCat(TenantOf(guest), "/", guest.record.name());
}

std::string SetVm(const PlacedVmRecord& guest, absl::string_view flags) {
  return Run("vm set", NameOf(guest), flags);
}

std::string AllowRestart(const Editor& editor, const PlacedVmRecord& guest) {
  if (CheckStoppable(editor, guest)) return "";
  return "to let drains stop it and restart it elsewhere, " + SetVm(guest, " --eviction restart");
}

std::string AllowStop(const Editor& editor, const PlacedVmRecord& guest) {
  if (CheckStoppable(editor, guest)) return "";
  return "to let drains keep it stopped until the uncordon, " + SetVm(guest, " --eviction stop");
}

// The step for one VM of a drain or recovery that fits no other node.
class MisfitAdvisor {
 public:
  MisfitAdvisor(const Editor& editor, const stored::Operation& operation,
                const PlacedVmRecord& guest)
      : editor_(editor),
        fleet_(editor.fleet()),
        operation_(operation),
        guest_(guest),
        spec_(RunningSizeOf(editor, guest), guest.vm.needs),
        is_lost_(operation.kind() == stored::Operation::RECOVER ||
                 editor.table().node(guest.vm.node).fenced()),
        requests_(editor, {.move = RulesOfMove(), .ignores_held_room = true}),
        trial_(editor.state().engine().journal) {
    const Claim booking = trial_.Resolve(spec_.For(guest.record.tenant(), guest.vm.until)).value();
    claim_ = WithoutQuota(requests_.Build(trial_.arena(), booking, guest));
    size_ = claim_.demand;
    for (const PlacedVmRecord& member : ListCompanions()) {
      const DecodedVm spec(member.vm.resources, member.vm.needs);
      const Claim claim = trial_.Resolve(spec.For(member.record.tenant(), member.vm.until)).value();
      trial_.Release(claim, member.vm.holding());
      if (member.id() == guest.id()) continue;
      for (const auto& dimension : kDimensions)
        size_.resources.*dimension.amount += claim.demand.resources.*dimension.amount;
      size_.cells = 0;
    }
  }

  // Lists the ways out, the least harmful first. `misfit` is the most common one among the nodes
  // that the VM may use, or else among all.
  std::string Advise(Misfit misfit) {
    std::vector<std::string> ways = {FindAbsentNode(), is_lost_ ? "wait for its host" : ""};
    const Remedies remedies = FindRemedies(misfit);
    ways.insert(ways.end(), {remedies.by_hand, remedies.rebalance, remedies.weaken});
    // A stop is the last resort, for when no other command is likely to help.
    if (!is_lost_ && remedies.weaken.empty() && (remedies.rebalance.empty() || has_roomy_node_))
      ways.push_back(StopInPlace());
    std::erase(ways, "");
    return absl::StrJoin(ways, "; or ");
  }

 private:
  struct Remedies {
    std::string by_hand = "add a node that fits";
    std::string rebalance{};
    std::string weaken{};
  };

  Remedies FindRemedies(Misfit misfit) {
    switch (misfit) {
      case Misfit::kCordoned:
        return {"repair or add a node"};
      case Misfit::kLabels:
        return Weaken(misfit, [&](NodeId node) { return RelaxSelector(node); });
      case Misfit::kTaint:
        return Weaken(misfit, [&](NodeId node) { return TolerateTaints(node); });
      case Misfit::kReserved:
        return Weaken(misfit, [&](NodeId node) { return ShareNode(node); });
      case Misfit::kCpu:
        return Weaken(misfit, [&](NodeId) { return AllowRestart(editor_, guest_); });
      // A node that has the capacity can only be closed by a group rule, which is checked later.
      case Misfit::kVcpu:
      case Misfit::kMemory:
      case Misfit::kDisk:
      case Misfit::kOther:
      case Misfit::kCells:
      case Misfit::kDevices:
      case Misfit::kCellResource:
      case Misfit::kDeviceLocality:
      case Misfit::kGroup:
        return Weaken(Misfit::kGroup, [&](NodeId node) { return RelaxGroup(node); });
      case Misfit::kPoolReach:
        return {"give another node access to the pool"};
      case Misfit::kPoolCapacity:
        return {"add capacity to the pool"};
      case Misfit::kFilter:
        return {"wait until the filter admits a node"};
      case Misfit::kFailoverReserve:  // moves may use it
      case Misfit::kNone:
        break;
    }
    return {};
  }

  MoveRules RulesOfMove() const {
    return {.reason = is_lost_ ? PlacementReason::kRecovery : PlacementReason::kDrain,
            .restarts_on =
                operation_.fallback() == stored::EVICTION_RESTART ? guest_.vm.node : kNoNode};
  }

  // The guest, and the VMs that required affinity keeps on its node.
  std::vector<PlacedVmRecord> ListCompanions() const {
    const GroupTable& groups = editor_.state().ledger().groups();
    std::vector<Member> closure = {{.guest = guest_}};
    editor_.state().ledger().ForEachRule(claim_, [&](const GroupTable::RuleView& view) {
      if (IsTying(view.rule) && view.rule.key.empty() && closure.size() == 1)
        closure = FindClosure(editor_, guest_, kMaxMoveGroupVms);
    });
    for (const GroupTable::GroupId group : GroupsOf(claim_))
      editor_.agenda().WaitFor(GroupTopic(groups.name(group)));
    std::vector<PlacedVmRecord> companions;
    for (const Member& each : closure) {
      if (each.guest.vm.node == guest_.vm.node) companions.push_back(each.guest);
    }
    return companions;
  }

  bool TakesVms(size_t row) const {
    return fleet_.room(row).is_node() && !fleet_.room(row).cordoned &&
           Fleet::IdOfRow(row) != guest_.vm.node;
  }

  // Returns the first node that has the capacity, and that only this kind of rule closes. A plug-in
  // expects no node that another filter rejects, so it is not asked.
  NodeId FindNodeBehind(Misfit rule) {
    const Query query(editor_.state().engine(), claim_);
    for (size_t row = 0; row < fleet_.rows(); ++row) {
      const NodeId node = Fleet::IdOfRow(row);
      if (!TakesVms(row) || !fleet_.HasRoom(node, size_)) continue;
      has_roomy_node_ = true;
      const auto is_other_obstacle = [&](const Constraints::Hard& hard) {
        return hard.reason != rule && hard.reason != Misfit::kFilter &&
               hard.constraint->Violations(row) > 0;
      };
      if (query.Check(node).misfit != rule ||
          std::ranges::any_of(query.constraints().hard(), is_other_obstacle))
        continue;
      editor_.agenda().WaitFor(NodeTopic(node));
      editor_.agenda().WaitFor(GuestsTopic(node));
      return node;
    }
    return kNoNode;
  }

  Remedies Weaken(Misfit rule, absl::FunctionRef<std::string(NodeId)> relax) {
    const NodeId node = FindNodeBehind(rule);
    Remedies remedies;
    if (rule == Misfit::kGroup || !has_roomy_node_) remedies.rebalance = GatherRoom();
    if (node != kNoNode) remedies.weaken = relax(node);
    if (node == kNoNode && remedies.rebalance.empty())
      remedies.by_hand = "free capacity for it, or add a node that fits";
    return remedies;
  }

  // A rollout's fallback is fixed, and draining its node by hand would keep the node cordoned.
  std::string StopInPlace() const {
    if (operation_.rollout() != 0 || CheckStoppable(editor_, guest_))
      return AllowStop(editor_, guest_);
    return "to keep the VMs that cannot leave stopped until the uncordon, " +
           Run("node drain", fleet_.name(NodeId{operation_.node()}), " --fallback stop");
  }

  // Names a node that would fit if it were in service, if possible one that only needs an uncordon.
  std::string FindAbsentNode() const {
    constexpr int kMaxTrials = 64;
    std::string wait;
    int trials = 0;
    for (size_t row = 0; row < fleet_.rows() && trials < kMaxTrials; ++row) {
      const NodeId node = Fleet::IdOfRow(row);
      if (!fleet_.room(row).is_node() || !fleet_.room(row).cordoned || node == guest_.vm.node ||
          !fleet_.HasRoom(node, size_) ||
          FindOperation(editor_, stored::Operation::DRAIN, node) != 0)
        continue;
      ++trials;
      const bool is_cordoned = fleet_.is_cordoned(node);
      Transaction trial(editor_.state().engine().journal);
      AssumeInService(editor_, trial, node);
      if (CheckNode(editor_.state().engine(), claim_, node, CheckFor::kPlacement) != Misfit::kNone)
        continue;
      editor_.agenda().WaitFor(NodeTopic(node));
      const stored::NodeRecord& record = editor_.table().node(node);
      if (is_cordoned && IsHealthy(record) && !record.in_maintenance() &&
          record.cordoned_by() == 0) {
        return absl::StrCat("once ", editor_.Describe(node), " is ready for VMs, ",
                            Run("node uncordon", fleet_.name(node)));
      }
      if (wait.empty())
        wait = absl::StrCat("wait until ", editor_.Describe(node), " is back in service");
    }
    return wait;
  }

  std::string RelaxSelector(NodeId node) const {
    const ProfileView attributes = fleet_.attributes(Fleet::RowOf(node));
    std::set<std::string> keys;
    for (const LabelExpression& expression : claim_.vm->required) {
      if (!attributes.Matches(expression)) keys.insert(expression.key);
    }
    std::string flags = attributes.MatchesAlternatives(*claim_.vm) ? "" : " --remove-alternatives";
    for (const std::string& key : keys) flags += Flag("--remove-require", key);
    return "to weaken its selector, " + SetVm(guest_, flags);
  }

  std::string TolerateTaints(NodeId node) const {
    std::string flags;
    for (const Taint& taint : fleet_.attributes(Fleet::RowOf(node)).taints()) {
      if (taint.effect != TaintEffect::kNoSchedule || Tolerates(claim_.vm->tolerations, taint))
        continue;
      // The syntax of tolerations refuses a trailing "-" outside of quotes.
      flags += Flag("--tolerate", taint.key.ends_with('-') ? "'\"" + taint.key + "\"'" : taint.key);
    }
    return absl::StrCat("to weaken the taint of ", editor_.Describe(node), " for this VM, ",
                        SetVm(guest_, flags));
  }

  std::string ShareNode(NodeId node) const {
    return absl::StrCat(
        "to weaken the reservation of ", editor_.Describe(node), " for all VMs of this tenant, ",
        Run("node set", fleet_.name(node), Flag("--reserved-for", TenantOf(guest_))));
  }

  // Weakens the rules of the first group that the VM would violate on the node.
  std::string RelaxGroup(NodeId node) {
    constexpr std::array kFlags = {"", "--together", "--apart", "--spread"};  // by GroupRuleKind
    const Ledger& ledger = editor_.state().ledger();
    const ResidentVm vm = {.claim = claim_,
                           .holding = SelectParts(editor_.state().engine(), claim_, node)};
    const RuleExcess before = MeasureExcess(ledger, vm);
    trial_.Allocate(claim_, vm.holding);
    const RuleExcess after = MeasureExcess(ledger, vm);
    size_t position = 0;
    for (const GroupTable::GroupId group : GroupsOf(claim_)) {
      std::string flags;
      for (size_t i = 0; i < ledger.groups().rule_count(group); ++i) {
        const GroupRule& rule = ledger.groups().rule(group, i).rule;
        if (!rule.required) continue;
        const bool is_violated = after[position] > before[position];
        ++position;
        if (!is_violated) continue;
        flags +=
            Flag(kFlags.at(static_cast<size_t>(rule.kind)), rule.key.empty() ? "node" : rule.key);
        if (rule.kind == GroupRuleKind::kSpread) absl::StrAppend(&flags, ":", rule.max_skew);
      }
      if (flags.empty()) continue;
      const auto [tenant, name] = SplitGroupName(ledger.groups().name(group));
      return absl::StrCat("to weaken the rule of group \"", name, "\", ",
                          Run("group set", absl::StrCat(tenant, tenant.empty() ? "" : "/", name),
                              flags + " --preferred"));
    }
    return "";
  }

  // Whether the other nodes have the vCPUs and memory between them, and a full one is large enough.
  bool CanGatherRoom() const {
    const std::array<int64_t, 2> size = {size_.resources.vcpu_milli, size_.resources.memory_mib};
    std::array<int64_t, 2> free{};
    bool has_large_node = false;
    for (size_t row = 0; row < fleet_.rows(); ++row) {
      if (!TakesVms(row)) continue;
      const NodeRoom& room = fleet_.room(row);
      for (size_t i = 0; i < size.size(); ++i) free.at(i) += std::max(room.free.at(i), 0);
      has_large_node |= room.promised[0] >= size[0] && room.promised[1] >= size[1] &&
                        !fleet_.HasRoom(Fleet::IdOfRow(row), size_);
    }
    return has_large_node && free[0] >= size[0] && free[1] >= size[1];
  }

  // The goal `load` begins with the VMs of blocked recoveries, and follows all their rules.
  // `defragment` knows only a size.
  std::string GatherRoom() const {
    const std::string step = "to make room by live migrations, run blixardctl rebalance --goal ";
    if (!CanGatherRoom()) return "";
    if (is_lost_) return step + "load --apply";
    if (size_.other_count > 0 || size_.device_share != kWholeDevice) return "";
    const Resources& size = size_.resources;
    const std::string memory = size.memory_mib % 1024 == 0 ? absl::StrCat(size.memory_mib / 1024)
                                                           : absl::StrCat(size.memory_mib, "MiB");
    std::string flags =
        absl::StrFormat("--vcpu %.10g --memory-gib %s", size.vcpu_milli / 1000.0, memory);
    if (size.disk_gib > 0) absl::StrAppend(&flags, " --disk-gib ", size.disk_gib);
    if (size_.cells > 0) absl::StrAppend(&flags, " --numa-cells ", size_.cells);
    if (size_.devices > 0) absl::StrAppend(&flags, " --gpus ", size_.devices);
    return step + "defragment --apply " + flags;
  }

  const Editor& editor_;
  const Fleet& fleet_;
  const stored::Operation& operation_;
  const PlacedVmRecord& guest_;
  const DecodedVm spec_;
  const bool is_lost_;
  RequestBuilder requests_;
  Transaction trial_;  // in which the guest and its companions have left their groups
  Claim claim_;
  Demand size_;  // with the companions
  bool has_roomy_node_ = false;
};

std::string AdviseOnLocalDisks(const Editor& editor, const PlacedVmRecord& guest, bool is_drain) {
  editor.agenda().WaitFor(NodeTopic(guest.vm.node));
  if (IsUnavailable(editor.table().node(guest.vm.node))) return "wait for its host to return";
  return is_drain ? AllowStop(editor, guest) : "";
}

std::string FindNextStep(const Editor& editor, const Cause& cause, uint64_t id) {
  const stored::Operation& operation = editor.table().operation(id);
  const bool is_drain = operation.node() != 0 && operation.kind() == stored::Operation::DRAIN;
  const std::optional<PlacedVmRecord> guest =
      cause.vm.empty() ? std::nullopt : editor.FindPlacedVm({cause.tenant, cause.vm});
  switch (cause.kind) {
    case Cause::kFailedHost:
      editor.agenda().WaitFor(kAnyNodeTopic);
      editor.agenda().WaitFor(FenceTopic(cause.node));
      return AdviseOnFailedHost(editor.fleet(), editor.table(), cause.node,
                                MassFailure{editor.controller_state().HasMassFailure()});
    case Cause::kPinned:
      return guest ? "to lift the pin, " + SetVm(*guest, " --pinned=false") : "";
    case Cause::kLocalDisks:
      return guest ? AdviseOnLocalDisks(editor, *guest, is_drain) : "";
    case Cause::kNoLiveMigration:
      return guest && is_drain ? AllowRestart(editor, *guest) : "";
    case Cause::kNoFit:
      if (!guest || operation.node() == 0) break;
      return MisfitAdvisor(editor, operation, *guest).Advise(cause.misfit);
    case Cause::kOther:
      break;
  }
  return "";
}

}  // namespace

std::string ExplainBlocker(const Editor& editor, const Blocker& blocker, uint64_t operation) {
  const std::string step = FindNextStep(editor, blocker.cause, operation);
  if (step.empty()) return blocker.reason;
  return std::string(DropClauses(absl::StrCat(blocker.reason, "; ", step), kMaxReasonBytes));
}

std::string AdviseOnFailedHost(const Fleet& fleet, const LifecycleTable& table, NodeId node,
                               MassFailure mass_failure) {
  const stored::NodeRecord& record = table.node(node);
  std::string step = mass_failure == MassFailure::kYes
                         ? "many nodes have failed, so check the network first; "
                         : "";
  const auto replica = record.silent() ? record.replica() : stored::NodeRecord::NOT_HEARD;
  if (replica == stored::NodeRecord::NEEDED || !record.quorum_wait().empty())
    return step + "the quorum needs its host, so leave that on and repair its agent";
  if (replica == stored::NodeRecord::ANSWERS || record.has_refusal()) {
    step += "its host still answers, so repair its agent first; ";
  } else if (!record.fence_error().empty()) {
    step += "its fence command has failed, so repair its agent first if its host still answers; ";
  }
  return absl::StrCat(
      step, "once its host is powered off, ",
      Run("node fence", fleet.name(node), absl::StrCat(" --incarnation ", record.incarnation())));
}

std::string AdviseOnMembers(const Editor& editor, absl::string_view group) {
  constexpr size_t kMaxNamesBytes = 140;  // the whole refusal must fit kMaxMessageBytes
  std::set<std::string> members;  // a name that looks like a flag comes first, where Run sees it
  for (const PlacedVmRecord& member :
       ListMembers(editor, editor.state().ledger().groups().Find(group).value()))
    members.insert(NameOf(member));
  std::string names;
  size_t count = 0;
  for (const std::string& name : members) {
    if (names.size() + name.size() > kMaxNamesBytes) break;
    absl::StrAppend(&names, count++ == 0 ? "" : " ", name);
  }
  if (count == 0) return "";
  return absl::StrCat("to lift its rules from ", count, " of ", members.size(), ", ",
                      Run("vm set", names, Flag("--remove-group", SplitGroupName(group).name)));
}

}  // namespace blixard::scheduler::lifecycle
