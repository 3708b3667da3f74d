#include "rpc/dashboard/object_tables.h"

#include <algorithm>
#include <optional>
#include <queue>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "rpc/dashboard/page_scan.h"
#include "rpc/selector/selector_syntax.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::dashboard {
namespace {

using scheduler::ClusterState;

constexpr uint64_t kMaxSortedRows = 10'000;

struct SortKey {
  double number = 0;
  absl::string_view text{};
};

// The rows of a table are at positions: the rows of the fleet, or the slots of the VMs.
struct TableSource {
  // Returns the first position with an object at or after this one, or kEnd.
  absl::FunctionRef<uint64_t(const ClusterState&, uint64_t)> next;
  absl::FunctionRef<bool(const ClusterState&, uint64_t)> matches;
  absl::FunctionRef<SortKey(const ClusterState&, uint64_t)> key;
  absl::FunctionRef<void(const ClusterState&, uint64_t)> add;
};

struct TableQuery {
  std::string part{};
  rpc::Selector selector{};
  std::string state{};  // as the name of an enum value
  size_t column = 0;    // the index of `sort` among the valid ones; 0: unsorted
  bool is_descending = false;
  uint64_t page = 0;

  bool MatchesLabels(const auto& matches_term) const {
    return selector.empty() || std::ranges::any_of(selector, matches_term);
  }
};

absl::StatusOr<TableQuery> ParseTableQuery(const Parameters& parameters,
                                           absl::Span<const absl::string_view> columns) {
  const absl::StatusOr<uint64_t> page = parameters.Page();
  if (!page.ok()) return page.status();
  const std::string sort = parameters.Get("sort");
  const auto* const column = std::ranges::find(columns, absl::StripPrefix(sort, "-"));
  if (column == columns.end())
    return absl::InvalidArgumentError(absl::StrCat("cannot sort by \"", sort, "\""));
  const std::string label = parameters.Get("label");
  absl::StatusOr<rpc::Selector> selector =
      label.empty() ? rpc::Selector() : rpc::ParseSelector(label);
  if (!selector.ok()) return selector.status();
  return TableQuery{
      .part = absl::AsciiStrToLower(parameters.Get("q")),
      .selector = *std::move(selector),
      .state = absl::AsciiStrToUpper(absl::StrReplaceAll(parameters.Get("state"), {{" ", "_"}})),
      .column = static_cast<size_t>(column - columns.begin()),
      .is_descending = sort.starts_with('-'),
      .page = *page};
}

// Here a page is an offset. A heap keeps the first rows, so memory does not grow with the cluster.
absl::Status FillSortedPage(const scheduler::PlacementStateMachine& machine,
                            const TableQuery& query, const TableSource& source,
                            Response& response) {
  if (query.page >= kMaxSortedRows) return absl::OkStatus();
  struct Row {
    double number;
    std::string text;
    uint64_t position;
  };
  const auto precedes = [&](const auto& a, const auto& b) {
    const auto first = std::tuple(a.number, absl::string_view(a.text));
    const auto second = std::tuple(b.number, absl::string_view(b.text));
    return query.is_descending ? second < first : first < second;
  };
  const auto order = [&](const Row& a, const Row& b) {
    return precedes(a, b) || (!precedes(b, a) && a.position < b.position);
  };
  std::priority_queue<Row, std::vector<Row>, decltype(order)> rows(order);
  const size_t end = query.page + kPageRows;
  absl::Status scanned =
      ScanPage(machine, uint64_t{0}, response, [&](const ClusterState& state, uint64_t from) {
        const uint64_t position = source.next(state, from);
        if (position == kEnd) return kEnd;
        const SortKey key = source.key(state, position);
        if ((rows.size() <= end || precedes(key, rows.top())) && source.matches(state, position)) {
          rows.push({key.number, std::string(key.text), position});
          if (rows.size() > end + 1) rows.pop();
        }
        return position + 1;
      });
  if (rows.size() > end && end < kMaxSortedRows) response.set_next_page(absl::StrCat(end));
  std::vector<uint64_t> page;
  for (; rows.size() > query.page; rows.pop()) {
    if (rows.size() <= end) page.insert(page.begin(), rows.top().position);
  }
  machine.Read([&](const ClusterState& state, raft::LogIndex) {
    for (const uint64_t position : page) {  // an object may have been deleted since
      if (source.next(state, position) == position) source.add(state, position);
    }
  });
  return scanned;
}

absl::Status FillPage(const scheduler::PlacementStateMachine& machine, const TableQuery& query,
                      const TableSource& source, const auto& rows, Response& response) {
  if (query.column != 0) return FillSortedPage(machine, query, source, response);
  return ScanPage(machine, query.page, response, [&](const ClusterState& state, uint64_t from) {
    const uint64_t position = source.next(state, from);
    if (position == kEnd) return kEnd;
    if (source.matches(state, position) && HasRoom(rows, position, response))
      source.add(state, position);
    return position + 1;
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

}  // namespace

absl::Status ListNodes(const scheduler::PlacementStateMachine& machine,
                       const Parameters& parameters, Response& response) {
  using scheduler::Fleet;
  const absl::StatusOr<TableQuery> query =
      ParseTableQuery(parameters, {"", "name", "vms", "cpu", "memory"});
  if (!query.ok()) return query.status();
  const auto next = [](const ClusterState& state, uint64_t row) {
    const Fleet& fleet = state.ledger().fleet();
    while (row < fleet.rows() && !fleet.room(row).is_node()) ++row;
    return row < fleet.rows() ? row : kEnd;
  };
  const auto matches = [&](const ClusterState& state, uint64_t row) {
    const Fleet& fleet = state.ledger().fleet();
    return ContainsIgnoringCase(fleet.name(Fleet::IdOfRow(row)), query->part) &&
           IsNodeInState(state, Fleet::IdOfRow(row), query->state) &&
           query->MatchesLabels(
               [&](const auto& term) { return fleet.attributes(row).MatchesAll(term); });
  };
  const auto key = [&](const ClusterState& state, uint64_t row) -> SortKey {
    const Fleet& fleet = state.ledger().fleet();
    if (query->column == 1) return {.text = fleet.name(Fleet::IdOfRow(row))};
    const scheduler::NodeRoom& room = fleet.room(row);
    const auto share = [&](size_t i) {
      return 1 - static_cast<double>(room.free[i]) / std::max(room.promised[i], 1);
    };
    if (query->column > 2) return {.number = share(query->column - 3)};
    return {.number = static_cast<double>(room.vms -
                                          state.lifecycle().CountBookedHolds(Fleet::IdOfRow(row)))};
  };
  const auto add = [&](const ClusterState& state, uint64_t row) {
    AddNode(
        state,
        scheduler::DescribeNode(state, state.ledger().fleet().name(Fleet::IdOfRow(row))).value(),
        response);
  };
  return FillPage(machine, *query, {next, matches, key, add}, response.nodes(), response);
}

absl::Status ListVms(const scheduler::PlacementStateMachine& machine, const Parameters& parameters,
                     Response& response) {
  using scheduler::VmTable;
  const absl::StatusOr<TableQuery> query =
      ParseTableQuery(parameters, {"", "name", "node", "cpu", "memory"});
  if (!query.ok()) return query.status();
  const std::optional<std::string> tenant = parameters.Find("tenant");
  const auto next = [](const ClusterState& state, uint64_t from) -> uint64_t {
    const uint32_t slot = from < VmTable::kNoSlot ? state.vms().NextTaken(from) : VmTable::kNoSlot;
    return slot == VmTable::kNoSlot ? kEnd : slot;
  };
  const auto matches = [&](const ClusterState& state, uint64_t slot) {
    const scheduler::Vm& vm = state.vms().at(slot);
    if (tenant && vm.texts.tenant != state.texts().Find(scheduler::TenantKey(*tenant)))
      return false;
    return ContainsIgnoringCase(vm.name.view(), query->part) &&
           IsVmInState(state, vm, query->state) && query->MatchesLabels([&](const auto& term) {
             std::string bytes;
             state.texts().Read(vm.texts.labels, bytes);
             const std::vector<scheduler::Label> labels = scheduler::DecodeLabels(bytes).value();
             return std::ranges::all_of(
                 term, [&](const auto& each) { return scheduler::Matches(labels, each); });
           });
  };
  const auto key = [&](const ClusterState& state, uint64_t slot) -> SortKey {
    const scheduler::Vm& vm = state.vms().at(slot);
    if (query->column == 1) return {.text = vm.name.view()};
    if (query->column == 2) return {.text = state.ledger().fleet().name(vm.placement.node)};
    const scheduler::Resources& size = vm.placement.resources;
    return {.number = static_cast<double>(query->column == 3 ? size.vcpu_milli : size.memory_mib)};
  };
  const auto add = [&](const ClusterState& state, uint64_t slot) {
    AddVmInSlot(state, slot, response);
  };
  return FillPage(machine, *query, {next, matches, key, add}, response.vms(), response);
}

}  // namespace blixard::dashboard
