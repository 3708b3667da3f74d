// One page of the heat map.
#ifndef BLIXARD_RPC_DASHBOARD_HEAT_MAP_H_
#define BLIXARD_RPC_DASHBOARD_HEAT_MAP_H_

#include <cstddef>

#include "rpc/dashboard/dashboard.pb.h"
#include "rpc/dashboard/fleet_summary.h"
#include "rpc/dashboard/parameters.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::dashboard {

inline constexpr size_t kMaxTiles = 600;

// Shows the racks that match the optional parameters `zone` and `rack`. Each node gets a tile if
// all fit on one page or are in one rack; otherwise each rack gets one.
void ShowHeatMap(const scheduler::PlacementStateMachine& machine, const FleetSummary& summary,
                 const Parameters& parameters, Response& response);

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_HEAT_MAP_H_
