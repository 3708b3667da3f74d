#include "scheduler/replicated/leader/load_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {

void LoadSum::Add(const LoadSum& other) {
  for (const auto field : {&LoadSum::cpu_milli, &LoadSum::memory_mib, &LoadSum::measured_vms,
                           &LoadSum::vms_with_memory, &LoadSum::unmeasured_vms})
    this->*field += other.*field;
}

bool IsAboveThreshold(const ClusterState& state, NodeId node, const LoadSum& load) {
  const Fleet& fleet = state.ledger().fleet();
  const size_t row = Fleet::RowOf(node);
  const uint64_t percent = state.lifecycle().settings().load_threshold_percent();
  const uint64_t booked = fleet.view(node).used.memory_mib;
  const bool can_run_out =
      booked > fleet.physical(row, 1) ||
      std::max<uint64_t>(booked, load.memory_mib) >= fleet.physical_limit(row, 1);
  return 100 * load.cpu_milli > percent * fleet.physical(row, 0) ||
         (can_run_out && static_cast<float>(load.memory_mib) >
                             kMemoryThreshold * static_cast<float>(fleet.physical(row, 1)));
}

bool CausesLoad(const ClusterState& state, VmId vm) {
  return !lifecycle::IsAtRest(state.lifecycle().vm(static_cast<uint64_t>(vm)));
}

Resources RunningSize(const ClusterState& state, const VmPlacement& vm) {
  const LifecycleTable& table = state.lifecycle();
  Resources size = vm.resources;
  for (const uint64_t hold : IdsOf(table.index().shrinks_by_vm, static_cast<uint64_t>(vm.id)))
    size = size + ResourcesOf(table.hold(hold));
  return size;
}

absl::Status LoadStore::Record(const LoadClock& clock, VmId vm, const Resources& size,
                               const Samples& samples) {
  const size_t count = samples.cpu_milli.size();
  if (count == 0 || count > LoadHistory::kIntervals) {
    return absl::InvalidArgumentError(
        absl::StrCat("cpu_milli: want 1 to ", LoadHistory::kIntervals, " samples, got ", count));
  }
  const std::lock_guard lock(mutex_);
  if (std::exchange(seconds_, clock.seconds) != clock.seconds) histories_.clear();
  absl::Status status;
  for (uint32_t back = 0; back < count; ++back) {
    const int32_t cpu_milli = samples.cpu_milli[count - 1 - back];
    if (cpu_milli == kUnknown) continue;
    const LoadSample sample = {.cpu_milli = static_cast<uint32_t>(cpu_milli),
                               .memory_mib = back == 0 ? samples.memory_mib : std::nullopt};
    const absl::Status plausible =
        cpu_milli < 0 ? absl::InvalidArgumentError(absl::StrCat(
                            "cpu_milli: want 0 or more, or -1 for unknown, got ", cpu_milli))
                      : CheckPlausible(sample, size);
    status.Update(plausible);
    if (!plausible.ok()) continue;
    std::unique_ptr<LoadHistory>& history = histories_[vm];
    if (history == nullptr) history = std::make_unique<LoadHistory>();
    if (back == 0 && !history->FindLatest(clock.interval())) ++arrivals_;
    history->Record(clock.interval() - back, sample);
  }
  return status;
}

bool LoadStore::empty() const {
  const std::lock_guard lock(mutex_);
  return histories_.empty();
}

const LoadHistory* LoadStore::FindLocked(const LoadClock& clock, VmId vm) const {
  const auto found = histories_.find(vm);
  return found == histories_.end() || seconds_ != clock.seconds ? nullptr : found->second.get();
}

std::optional<LoadHistory> LoadStore::Find(const LoadClock& clock, VmId vm) const {
  const std::lock_guard lock(mutex_);
  const LoadHistory* const history = FindLocked(clock, vm);
  return history == nullptr ? std::nullopt : std::optional(*history);
}

std::optional<LoadSample> LoadStore::FindLatest(const LoadClock& clock, VmId vm) const {
  const std::lock_guard lock(mutex_);
  const LoadHistory* const history = FindLocked(clock, vm);
  return history == nullptr ? std::nullopt : history->FindLatest(clock.interval());
}

LoadSum LoadStore::Sum(const LoadClock& clock, const ClusterState& state, NodeId node) const {
  LoadSum sum;
  for (const uint32_t slot : state.vms().SlotsOn(node)) {
    const VmId vm = state.vms().at(slot).placement.id;
    if (!CausesLoad(state, vm)) continue;
    const std::optional<LoadSample> sample = FindLatest(clock, vm);
    ++(sample ? sum.measured_vms : sum.unmeasured_vms);
    if (!sample) continue;
    sum.cpu_milli += sample->cpu_milli;
    sum.memory_mib += sample->memory_mib.value_or(0);
    sum.vms_with_memory += sample->memory_mib.has_value();
  }
  return sum;
}

void LoadStore::Prune(const LoadClock& clock, absl::Span<const VmId> placed) {
  const std::lock_guard lock(mutex_);
  if (seconds_ != clock.seconds) histories_.clear();
  absl::erase_if(histories_, [&](const auto& entry) {
    const uint32_t age =
        clock.interval() - std::min(clock.interval(), entry.second->latest_interval());
    return age >= LoadHistory::kIntervals ||
           (age > LoadHistory::kMaxAge && !std::ranges::binary_search(placed, entry.first));
  });
}

}  // namespace blixard::scheduler
