#include "rpc/dashboard/heat_map.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "rpc/dashboard/state_scan.h"
#include "rpc/status/valid_text.h"

namespace blixard::dashboard {
namespace {

using RackEntry = decltype(FleetSummary::racks)::value_type;

constexpr PageOptions kTileOrder = {.rows = kMaxTiles, .is_natural = true};

// Orders by zone, then by rack, then by node.
std::string PathOf(const RackEntry& rack, absl::string_view node = "") {
  return absl::StrCat(rack.first.first, "\1", rack.first.second, "\1", node);
}

void AddRackTiles(absl::Span<const RackEntry* const> racks, PageFinder& page, Response& response) {
  for (size_t i = 0; i < racks.size(); ++i) page.Offer({.text = PathOf(*racks[i]), .index = i});
  HeatMap& map = *response.mutable_heat_map();
  const std::string* zone = nullptr;
  for (const RowKey& key : page.Finish(response)) {
    const RackEntry& rack = *racks[key.index];
    if (zone == nullptr || *zone != rack.first.first) {
      zone = &rack.first.first;
      map.add_sections()->set_zone(rpc::ValidText(*zone));
    }
    HeatMap::Tile& tile = *map.mutable_sections()->rbegin()->add_tiles();
    tile.set_name(rpc::ValidText(rack.first.second));
    rack.second.totals.CopyTo(*tile.mutable_usage());
  }
}

void AddZoneTiles(const FleetSummary& summary, HeatMap& map) {
  constexpr int kMaxZones = 100;
  auto rack = summary.racks.begin();
  while (rack != summary.racks.end() && map.zones_size() < kMaxZones) {
    const std::string& zone = rack->first.first;
    Totals totals;
    for (; rack != summary.racks.end() && rack->first.first == zone; ++rack) {
      totals.Add(rack->second.totals);
    }
    HeatMap::Tile& tile = *map.add_zones();
    tile.set_name(rpc::ValidText(zone));
    totals.CopyTo(*tile.mutable_usage());
  }
  std::sort(map.mutable_zones()->begin(), map.mutable_zones()->end(),
            [](const auto& a, const auto& b) {
              return strverscmp(a.name().c_str(), b.name().c_str()) < 0;
            });
}

// Nodes may have been removed since the summary.
void AddNodeTiles(const scheduler::PlacementStateMachine& machine,
                  absl::Span<const RackEntry* const> racks, PageFinder& page, Response& response) {
  for (size_t i = 0; i < racks.size(); ++i) {
    auto node = racks[i]->second.nodes.begin();
    ScanState(machine, [&](const scheduler::ClusterState& state) {
      const scheduler::Fleet& fleet = state.ledger().fleet();
      if (fleet.Contains(*node))
        page.Offer({.text = PathOf(*racks[i], fleet.name(*node)),
                    .id = static_cast<uint64_t>(*node),
                    .index = i});
      return ++node != racks[i]->second.nodes.end();
    });
  }
  auto& sections = *response.mutable_heat_map()->mutable_sections();
  const RackEntry* rack = nullptr;
  const auto add = [&](const scheduler::ClusterState& state, const RowKey& key) {
    const scheduler::Fleet& fleet = state.ledger().fleet();
    const auto node = static_cast<scheduler::NodeId>(key.id);
    if (!fleet.Contains(node)) return;
    if (std::exchange(rack, racks[key.index]) != racks[key.index]) {
      sections.Add()->set_zone(rpc::ValidText(rack->first.first));
      sections.rbegin()->set_rack(rpc::ValidText(rack->first.second));
    }
    HeatMap::Tile& tile = *sections.rbegin()->add_tiles();
    tile.set_name(std::string(fleet.name(node)));
    Totals::Of(fleet, node).CopyTo(*tile.mutable_usage());
  };
  ReadRows(machine, page.Finish(response), add);
}

}  // namespace

void ShowHeatMap(const scheduler::PlacementStateMachine& machine, const FleetSummary& summary,
                 const Parameters& parameters, Response& response) {
  const std::optional<std::string> zone = parameters.Find("zone");
  const std::optional<std::string> name = parameters.Find("rack");
  std::vector<const RackEntry*> racks;
  size_t nodes = 0;
  for (const RackEntry& rack : summary.racks) {
    if ((zone && *zone != rack.first.first) || (name && *name != rack.first.second)) continue;
    racks.push_back(&rack);
    nodes += rack.second.nodes.size();
  }
  HeatMap& map = *response.mutable_heat_map();
  map.set_outer_label(rpc::ValidText(summary.grouping.outer));
  map.set_inner_label(rpc::ValidText(summary.grouping.inner));
  PageFinder page(parameters.cursor(), kTileOrder);
  if (racks.size() == 1 || nodes <= kMaxTiles) return AddNodeTiles(machine, racks, page, response);
  AddRackTiles(racks, page, response);
  if (!zone && racks.size() > kMaxTiles) AddZoneTiles(summary, map);
}

}  // namespace blixard::dashboard
