#include "scheduler/replicated/lifecycle/planning/next_step.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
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
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler::lifecycle {
namespace {

// This goal begins with the VMs of blocked recoveries, and follows all their rules.
constexpr absl::string_view kMakeRoomForLostVms =
    "to make room by live migrations, run blixardctl rebalance --goal load --apply";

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

  // `misfit` is the most common one among the nodes that the VM may use, or else among all.
  std::string Advise(Misfit misfit) {
    switch (misfit) {
      case Misfit::kCordoned:
        return AwaitNode();
      case Misfit::kLabels:
        return Weaken(misfit, &MisfitAdvisor::RelaxSelector);
      case Misfit::kTaint:
        return Weaken(misfit, &MisfitAdvisor::TolerateTaints);
      case Misfit::kReserved:
        return Weaken(misfit, &MisfitAdvisor::ShareNode);
      case Misfit::kCpu:
        return Or(AllowRestart(editor_, guest_));
      case Misfit::kVcpu:
      case Misfit::kMemory:
      case Misfit::kDisk:
      case Misfit::kOther:
      case Misfit::kCells:
      case Misfit::kDevices:
      case Misfit::kCellResource:
      case Misfit::kDeviceLocality:
      case Misfit::kGroup:
        return Weaken(Misfit::kGroup, &MisfitAdvisor::RelaxGroup);
      case Misfit::kPoolReach:
        return GiveUp("give another node access to the pool");
      case Misfit::kPoolCapacity:
        return GiveUp("add capacity to the pool");
      case Misfit::kFilter:
        return GiveUp("wait until the filter admits a node");
      case Misfit::kFailoverReserve:  // moves may use it
      case Misfit::kNone:
        break;
    }
    return GiveUp("add a node that fits");
  }

 private:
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

  // Returns the first node that has the capacity, and rejects the VM for that reason.
  NodeId FindRejectingNode(Misfit misfit) {
    const Query query(editor_.state().engine(), claim_);
    for (size_t row = 0; row < fleet_.rows(); ++row) {
      const NodeId node = Fleet::IdOfRow(row);
      if (!TakesVms(row) || !fleet_.HasRoom(node, size_)) continue;
      has_roomy_node_ = true;
      if (query.Check(node).misfit != misfit) continue;
      editor_.agenda().WaitFor(NodeTopic(node));
      return node;
    }
    return kNoNode;
  }

  // A rule is weakened only if that opens a node with the capacity. Group rules are checked after
  // the capacity, so making room on another node may do instead.
  std::string Weaken(Misfit rule, std::string (MisfitAdvisor::*relax)(NodeId)) {
    const NodeId node = FindRejectingNode(rule);
    const bool may_make_room = is_lost_ && rule == Misfit::kGroup && CanGatherRoom();
    const std::string step = node == kNoNode ? "" : (this->*relax)(node);
    if (step.empty()) return MakeRoom();
    return may_make_room ? absl::StrCat(Or(kMakeRoomForLostVms), "; or, ", step) : Or(step);
  }

  std::string Or(absl::string_view step) const {
    return absl::StrCat(is_lost_ ? "wait for its host" : "add a node that fits",
                        step.empty() ? "" : ", or, ", step);
  }

  // A rollout's fallback is fixed, and draining its node by hand would keep the node cordoned.
  std::string GiveUp(absl::string_view remedy) const {
    if (is_lost_) return absl::StrCat(remedy, "; or wait for its host");
    if (CheckStoppable(editor_, guest_)) return std::string(remedy);
    if (operation_.rollout() != 0)
      return absl::StrCat(remedy, "; or, ", AllowStop(editor_, guest_));
    return absl::StrCat(
        remedy, "; or, to keep the VMs that cannot leave stopped until the uncordon, ",
        Run("node drain", fleet_.name(NodeId{operation_.node()}), " --fallback stop"));
  }

  std::string AwaitNode() const {
    for (size_t row = 0; row < fleet_.rows(); ++row) {
      const NodeId node = Fleet::IdOfRow(row);
      if (!fleet_.room(row).is_node() || !fleet_.is_cordoned(node) || node == guest_.vm.node)
        continue;
      const stored::NodeRecord& record = editor_.table().node(node);
      if (!fleet_.HasRoom(node, size_) || !IsHealthy(record) || record.in_maintenance() ||
          record.cordoned_by() != 0 || FindOperation(editor_, stored::Operation::DRAIN, node) != 0)
        continue;
      editor_.state().ledger().SetCordoned(node, false);
      const Misfit misfit = CheckNode(editor_.state().engine(), claim_, node, CheckFor::kPlacement);
      editor_.state().ledger().SetCordoned(node, true);
      if (misfit != Misfit::kNone) continue;
      editor_.agenda().WaitFor(NodeTopic(node));
      return GiveUp(absl::StrCat("once ", editor_.Describe(node), " is ready for VMs, ",
                                 Run("node uncordon", fleet_.name(node))));
    }
    return GiveUp("repair or add a node");
  }

  std::string RelaxSelector(NodeId node) {
    const ProfileView attributes = fleet_.attributes(Fleet::RowOf(node));
    std::set<std::string> keys;
    for (const LabelExpression& expression : claim_.vm->required) {
      if (!attributes.Matches(expression)) keys.insert(expression.key);
    }
    std::string flags = attributes.MatchesAlternatives(*claim_.vm) ? "" : " --remove-alternatives";
    for (const std::string& key : keys) flags += Flag("--remove-require", key);
    return "to weaken its selector, " + SetVm(guest_, flags);
  }

  std::string TolerateTaints(NodeId node) {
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

  std::string ShareNode(NodeId node) {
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

  // The goal `defragment` knows only a size, so it gains nothing once any node has that capacity.
  std::string MakeRoom() const {
    const Resources& size = size_.resources;
    const std::string memory = size.memory_mib % 1024 == 0 ? absl::StrCat(size.memory_mib / 1024)
                                                           : absl::StrCat(size.memory_mib, "MiB");
    const bool is_plain_size = size_.other_count == 0 && size_.device_share == kWholeDevice;
    if (!CanGatherRoom()) return GiveUp("free capacity, or add a node that fits");
    if (is_lost_) return Or(kMakeRoomForLostVms);
    if (has_roomy_node_ || !is_plain_size) return GiveUp("free capacity on a node that it may use");
    std::string step = absl::StrFormat(
        "to make room by live migrations, run blixardctl rebalance --goal defragment --apply "
        "--vcpu %.10g --memory-gib %s",
        size.vcpu_milli / 1000.0, memory);
    if (size.disk_gib > 0) absl::StrAppend(&step, " --disk-gib ", size.disk_gib);
    if (size_.cells > 0) absl::StrAppend(&step, " --numa-cells ", size_.cells);
    if (size_.devices > 0) absl::StrAppend(&step, " --gpus ", size_.devices);
    return Or(step);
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
