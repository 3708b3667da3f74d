#include "scheduler/score/copies.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <numeric>

#include "absl/types/span.h"

namespace blixard::scheduler {
namespace {

uint32_t Quotient(int32_t free, uint32_t wanted) {
  return wanted == 0 ? UINT32_MAX : static_cast<uint32_t>(std::max(free, 0)) / wanted;
}

// Each copy takes one slot in `width` different places. The j largest places give it at most j
// slots, so the others must give width - j. The tightest of these bounds can be reached.
uint32_t CountStripes(absl::Span<uint32_t> slots, size_t width) {
  if (width > slots.size()) return 0;
  std::ranges::sort(slots, std::greater());
  uint64_t rest = std::accumulate(slots.begin(), slots.end(), uint64_t{0});
  uint64_t copies = UINT32_MAX;
  for (size_t j = 0; j < width; rest -= slots[j++])
    copies = std::min<uint64_t>(copies, rest / (width - j));
  return static_cast<uint32_t>(copies);
}

uint32_t CountInCells(const Demand& demand, const NodeParts& parts) {
  if (demand.cells == 0 || (demand.cells == 1 && parts.cell_count == 0)) return UINT32_MAX;
  const auto share = [&](uint32_t amount) { return (amount + demand.cells - 1) / demand.cells; };
  const uint8_t fitting = CellsThatFit(parts, demand);
  std::array<uint32_t, kMaxCells> slots{};
  for (size_t i = 0; i < parts.cell_count; ++i) {
    if ((fitting >> i & 1) == 0) continue;
    slots[i] =
        std::min(Quotient(parts.cells[i].free_vcpu_milli, share(demand.resources.vcpu_milli)),
                 Quotient(parts.cells[i].free_memory_mib, share(demand.resources.memory_mib)));
  }
  return CountStripes(absl::MakeSpan(slots), demand.cells);
}

uint32_t CountOnGpus(const Demand& demand, const NodeParts& parts) {
  if (demand.devices == 0) return UINT32_MAX;
  std::array<uint32_t, kMaxDevices> slots{};
  for (size_t i = 0; i < parts.device_count; ++i) {
    const NodeParts::Device& gpu = parts.devices[i];
    if ((demand.device_models >> gpu.model & 1) != 0)
      slots[i] = Quotient(gpu.free, demand.device_share);
  }
  return CountStripes(absl::MakeSpan(slots), demand.devices);
}

}  // namespace

uint32_t CountCopies(const Demand& demand, const NodeRoom& room, const NodeParts& parts) {
  const auto [vcpu, memory, disk] = demand.resources;
  uint32_t copies = std::min(
      {Quotient(room.free[0], vcpu), Quotient(room.free[1], memory), Quotient(room.free[2], disk)});
  if (!demand.needs_parts() || copies == 0) return copies;
  const auto resources = absl::MakeSpan(parts.others).first(parts.other_count);
  for (const auto& [kind, amount] : absl::MakeSpan(demand.others).first(demand.other_count)) {
    const auto found = std::ranges::find(resources, uint32_t{kind}, &NodeParts::Other::kind);
    copies = std::min(copies, Quotient(found == resources.end() ? 0 : found->free, amount));
  }
  return std::min({copies, CountInCells(demand, parts), CountOnGpus(demand, parts)});
}

}  // namespace blixard::scheduler
