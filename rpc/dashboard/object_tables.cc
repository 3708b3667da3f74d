// The tables of nodes and VMs, filtered and sorted, and the details of one node or VM.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "rpc/client/vm_name.h"
#include "rpc/dashboard/listings.h"
#include "rpc/dashboard/state_scan.h"
#include "rpc/selector/selector_syntax.h"
#include "rpc/service/lifecycle_status.h"
#include "rpc/service/pending_vms.h"
#include "rpc/service/placement_answers.h"
#include "rpc/wording/object_text.h"
#include "rpc/wording/operation_text.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::dashboard {
namespace {

using scheduler::ClusterState;
using scheduler::Fleet;
using scheduler::PlacementStateMachine;
using scheduler::VmTable;

enum class Column : uint8_t { kId, kName, kNodeOrVms, kCpu, kMemory };

struct TableQuery {
  std::optional<std::string> tenant{};
  std::string part{};
  rpc::Selector selector{};
  std::string state{};  // as the name of an enum value
  Column column = Column::kId;
  bool is_descending = false;

  bool MatchesName(absl::string_view name) const {
    const auto equal = [](char a, char b) { return absl::ascii_tolower(a) == b; };
    return std::search(name.begin(), name.end(), part.begin(), part.end(), equal) != name.end();
  }
  bool MatchesLabels(const auto& matches_term) const {
    return selector.empty() || std::ranges::any_of(selector, matches_term);
  }
};

// `columns` has the name of each Column that the table can be sorted by.
absl::StatusOr<TableQuery> ParseTableQuery(const Parameters& parameters,
                                           absl::Span<const absl::string_view> columns) {
  const std::string sort = parameters.Get("sort");
  const auto* const column = std::ranges::find(columns, absl::StripPrefix(sort, "-"));
  if (column == columns.end())
    return absl::InvalidArgumentError(absl::StrCat("cannot sort by \"", sort, "\""));
  const std::string label = parameters.Get("label");
  absl::StatusOr<rpc::Selector> selector =
      label.empty() ? rpc::Selector() : rpc::ParseSelector(label);
  if (!selector.ok()) return selector.status();
  const std::string name = parameters.Get("q");
  const size_t slash = name.find('/');
  return TableQuery{
      .tenant = slash == name.npos ? std::nullopt : std::optional(name.substr(0, slash)),
      .part = absl::AsciiStrToLower(name.substr(slash + 1)),
      .selector = *std::move(selector),
      .state = absl::AsciiStrToUpper(absl::StrReplaceAll(parameters.Get("state"), {{" ", "_"}})),
      .column = static_cast<Column>(column - columns.begin()),
      .is_descending = sort.starts_with('-')};
}

void AddFields(const rpc::Fields& fields, Response& response) {
  for (const auto& [name, values] : fields.all) {
    Field& field = *response.add_fields();
    field.set_name(name);
    field.mutable_values()->Add(values.begin(), values.end());
  }
}

void AddNode(v1::Node node, Response& response) {
  Node& row = *response.add_nodes();
  row.set_state(rpc::DescribeState(node));
  *row.mutable_object() = std::move(node);
}

// Constraints and labels can be large, and only the fields show them.
void AddVm(v1::Vm vm, Response& response) {
  vm.clear_needs();
  vm.clear_labels();
  Vm& row = *response.add_vms();
  row.set_name(rpc::VmName(vm.tenant(), vm.name()));
  row.set_state(rpc::DescribeState(vm));
  *row.mutable_object() = std::move(vm);
}

std::string ReadText(const ClusterState& state, scheduler::TextNumber number) {
  std::string text;
  state.texts().Read(number, text);
  return text;
}

// The key's `index` is the VM's slot, which another VM may have taken since the scan.
void AddPlacedVms(const PlacementStateMachine& machine, PageFinder& page, Response& response) {
  ReadRows(machine, page.Finish(response), [&](const ClusterState& state, const RowKey& key) {
    if (state.vms().NextTaken(key.index) != key.index) return;
    const scheduler::Vm& placed = state.vms().at(key.index);
    if (placed.placement.id != scheduler::VmId{key.id}) return;
    const std::string tenant = ReadText(state, placed.texts.tenant);
    v1::Vm vm;
    rpc::FillIn(scheduler::DescribeVm(state, {tenant, placed.name.view()}).value(), &vm);
    rpc::AddStatus(state, vm);
    AddVm(std::move(vm), response);
  });
}

bool IsNodeInState(const ClusterState& state, scheduler::NodeId node, const std::string& wanted) {
  if (wanted == "CORDONED") return state.ledger().fleet().is_cordoned(node);
  return wanted.empty() || wanted == v1::NodeStatus::State_Name(static_cast<v1::NodeStatus::State>(
                                         scheduler::StateOf(state.lifecycle().node(node))));
}

bool IsVmInState(const ClusterState& state, const scheduler::Vm& vm, const std::string& wanted) {
  if (wanted.empty()) return true;
  const scheduler::stored::VmRecord& record =
      state.lifecycle().vm(static_cast<uint64_t>(vm.placement.id));
  if (scheduler::IsPaused(record)) return wanted == "PAUSED";
  const auto observed = record.name().empty() ? scheduler::stored::VM_RUNNING : record.observed();
  return absl::StripPrefix(scheduler::stored::VmState_Name(observed), "VM_") == wanted;
}

bool IsVmInGroup(const ClusterState& state, const scheduler::Vm& vm, const std::string& group) {
  if (group.empty()) return true;
  const std::string needs = ReadText(state, vm.texts.needs);
  return std::ranges::contains(scheduler::StoredNeeds(vm.placement.resources, needs).groups, group);
}

bool MatchesVm(const ClusterState& state, const scheduler::Vm& vm, const TableQuery& query) {
  if (query.tenant && vm.texts.tenant != state.texts().Find(scheduler::TenantKey(*query.tenant)))
    return false;
  return query.MatchesName(vm.name.view()) && IsVmInState(state, vm, query.state) &&
         query.MatchesLabels([&](const auto& term) {
           const auto labels = scheduler::DecodeLabels(ReadText(state, vm.texts.labels)).value();
           return std::ranges::all_of(
               term, [&](const auto& each) { return scheduler::Matches(labels, each); });
         });
}

RowKey KeyOfNode(const ClusterState& state, size_t row, Column column) {
  const Fleet& fleet = state.ledger().fleet();
  const scheduler::NodeRoom& room = fleet.room(row);
  const auto share = [&](size_t i) {
    return 1 - static_cast<double>(room.free[i]) / std::max(room.promised[i], 1);
  };
  RowKey key = {.id = row};
  if (column == Column::kName) key.text = std::string(fleet.name(Fleet::IdOfRow(row)));
  if (column == Column::kNodeOrVms)
    key.number = room.vms - state.lifecycle().CountBookedHolds(Fleet::IdOfRow(row));
  if (column == Column::kCpu) key.number = share(0);
  if (column == Column::kMemory) key.number = share(1);
  return key;
}

RowKey KeyOfVm(const ClusterState& state, uint32_t slot, Column column) {
  const scheduler::Vm& vm = state.vms().at(slot);
  RowKey key = {.id = static_cast<uint64_t>(vm.placement.id), .index = slot};
  // A space precedes every character of a name, so this orders by tenant first, like blixardctl.
  if (column == Column::kName)
    key.text = absl::StrCat(ReadText(state, vm.texts.tenant), " ", vm.name.view());
  if (column == Column::kNodeOrVms)
    key.text = std::string(state.ledger().fleet().name(vm.placement.node));
  if (column == Column::kCpu) key.number = vm.placement.resources.vcpu_milli;
  if (column == Column::kMemory) key.number = vm.placement.resources.memory_mib;
  return key;
}

}  // namespace

absl::Status ListNodes(const PlacementStateMachine& machine, const Parameters& parameters,
                       Response& response) {
  const absl::StatusOr<TableQuery> query =
      ParseTableQuery(parameters, {"", "name", "vms", "cpu", "memory"});
  if (!query.ok()) return query.status();
  if (query->tenant) return absl::OkStatus();
  const std::pair zone(parameters.Get("by"), parameters.Find("zone"));
  const std::pair rack(parameters.Get("then"), parameters.Find("rack"));
  const auto matches = [&](const ClusterState& state, size_t row) {
    const Fleet& fleet = state.ledger().fleet();
    const auto is_in = [&](const auto& place) {
      const auto& [label, value] = place;
      return !value || *value == fleet.attributes(row).FindLabel(label).value_or("");
    };
    return fleet.room(row).is_node() && is_in(zone) && is_in(rack) &&
           query->MatchesName(fleet.name(Fleet::IdOfRow(row))) &&
           IsNodeInState(state, Fleet::IdOfRow(row), query->state) &&
           query->MatchesLabels(
               [&](const auto& term) { return fleet.attributes(row).MatchesAll(term); });
  };
  PageFinder page(parameters.cursor(), {.is_descending = query->is_descending});
  size_t row = 0;
  ScanState(machine, [&](const ClusterState& state) {
    if (row >= state.ledger().fleet().rows()) return false;
    if (matches(state, row)) page.Offer(KeyOfNode(state, row, query->column));
    ++row;
    return true;
  });
  ReadRows(machine, page.Finish(response), [&](const ClusterState& state, const RowKey& key) {
    const Fleet& fleet = state.ledger().fleet();
    if (!fleet.Contains(Fleet::IdOfRow(key.id))) return;
    v1::Node node;
    rpc::FillIn(scheduler::DescribeNode(state, fleet.name(Fleet::IdOfRow(key.id))).value(), &node);
    rpc::AddStatus(state, node);
    AddNode(std::move(node), response);
  });
  return absl::OkStatus();
}

absl::Status ListVms(const PlacementStateMachine& machine, const Parameters& parameters,
                     Response& response) {
  const absl::StatusOr<TableQuery> query =
      ParseTableQuery(parameters, {"", "name", "node", "cpu", "memory"});
  if (!query.ok()) return query.status();
  const std::string group = scheduler::QualifyGroupName(
      {.tenant = parameters.Get("owner"), .name = parameters.Get("group")});
  PageFinder page(parameters.cursor(), {.is_descending = query->is_descending});
  uint32_t slot = 0;
  ScanState(machine, [&](const ClusterState& state) {
    slot = state.vms().NextTaken(slot);
    if (slot == VmTable::kNoSlot) return false;
    const scheduler::Vm& vm = state.vms().at(slot);
    if (MatchesVm(state, vm, *query) && IsVmInGroup(state, vm, group))
      page.Offer(KeyOfVm(state, slot, query->column));
    return ++slot < VmTable::kNoSlot;
  });
  AddPlacedVms(machine, page, response);
  return absl::OkStatus();
}

absl::Status ListPendingVms(const PlacementStateMachine& machine, const Parameters& parameters,
                            Response& response) {
  const absl::StatusOr<TableQuery> query = ParseTableQuery(parameters, {""});
  if (!query.ok()) return query.status();
  PageFinder page(parameters.cursor());
  const auto offer = [&](const ClusterState& state, const scheduler::stored::Record& record) {
    if (query->tenant && record.submission().tenant() != scheduler::TenantKey(*query->tenant))
      return;
    for (const auto& vm : scheduler::lifecycle::ListPendingVms(state, record.id())) {
      if (!query->MatchesName(vm.name.view())) continue;
      page.Offer({.number = static_cast<double>(record.id()),
                  .text = std::string(vm.name.view()),
                  .id = record.id()});
    }
  };
  ScanRecords(machine, scheduler::RecordKind::kSubmission, offer);
  ReadRows(machine, page.Finish(response), [&](const ClusterState& state, const RowKey& key) {
    const std::string& tenant = state.lifecycle().submission(key.id).tenant();
    if (auto vm = rpc::FindPendingVm(state, {tenant, key.text})) AddVm(*std::move(vm), response);
  });
  return absl::OkStatus();
}

absl::Status ShowNode(const PlacementStateMachine& machine, const Parameters& parameters,
                      Response& response) {
  v1::GetNodeRequest request;
  request.set_name(parameters.Get("name"));
  if (absl::Status valid = rpc::CheckRead(request); !valid.ok()) return valid;
  v1::GetNodeResponse found;
  if (!rpc::AnswerRead(machine, request, &found).ok()) return absl::OkStatus();
  AddFields(rpc::FieldsOf(found.node()), response);
  AddNode(found.node(), response);
  PageFinder page(parameters.cursor());
  machine.Read([&](const ClusterState& state, raft::LogIndex) {
    const scheduler::NodeId node = state.ledger().fleet().Find(request.name());
    if (node == scheduler::kNoNode) return;
    for (const uint32_t slot : state.vms().SlotsOn(node))
      page.Offer(KeyOfVm(state, slot, Column::kId));
  });
  AddPlacedVms(machine, page, response);
  return absl::OkStatus();
}

absl::Status ShowVm(const PlacementStateMachine& machine, const Parameters& parameters,
                    Response& response) {
  v1::GetVmRequest request;
  request.set_tenant(parameters.Get("tenant"));
  request.set_name(parameters.Get("name"));
  request.set_include_pending(true);
  if (absl::Status valid = rpc::CheckRead(request); !valid.ok()) return valid;
  v1::GetVmResponse found;
  if (!rpc::AnswerRead(machine, request, &found).ok()) return absl::OkStatus();
  AddFields(rpc::FieldsOf(found.vm()), response);
  AddVm(found.vm(), response);
  return absl::OkStatus();
}

}  // namespace blixard::dashboard
