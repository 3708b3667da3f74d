// Plays the coming recoveries and drains in a trial, in the order of work, to learn which capacity
// they will take. Only spare_room.cc uses it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_FORECAST_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_FORECAST_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/editor/held_room.h"

namespace blixard::scheduler::lifecycle {

struct ForecastOptions {
  Forecast::Scope scope = Forecast::Scope::kRecoveries;
  // These count as cordoned and as uncordoned, whatever they are.
  NodeId without_node = kNoNode;
  NodeId with_node = kNoNode;
};

// Both change nothing, apart from HeldRoom::Charge.
Forecast ComputeForecast(const Editor& editor, const ForecastOptions& options);
// A VM of a failed node that must go to `node`, cordoned or not, or else it or another such VM gets
// no room, or less certain memory. Work that spares the held room does not make a node needed, so a
// drain cannot cause its own withdrawal. A VM that awaits samples needs every uncordoned node.
std::optional<PlacedVmRecord> FindVmThatNeeds(const Editor& editor, NodeId node);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_FORECAST_H_
