#include "tests/simulation/fault_schedule.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "memory_optimization/split_mix.h"

namespace blixard::raft {
namespace {

struct KindRow {
  absl::string_view name;
  uint32_t weight;       // how often, against the others
  VirtualTime longest;   // duration, from a tenth of it on
  uint64_t least, most;  // amount
};

constexpr std::array<KindRow, kFaultKinds> kRows = {{
    {"crash", 8, 6 * kSecond, 0, 0},
    {"crash_in_write", 8, 4 * kSecond, 1, 12},
    {"process_end", 4, 2 * kSecond, 0, 0},
    {"pause", 5, 5 * kSecond, 0, 1},
    {"partition", 8, 8 * kSecond, 0, 0},
    {"one_way", 5, 6 * kSecond, 0, 0},
    {"cut_link", 5, 8 * kSecond, 0, 0},
    {"slow_link", 3, 6 * kSecond, 20, 1500},
    {"drop_messages", 5, 5 * kSecond, 10, 400},
    {"duplicate", 4, 6 * kSecond, 50, 500},
    {"reorder", 4, 6 * kSecond, 5, 600},
    {"clock_drift", 4, 8 * kSecond, 400, 2500},
    {"clock_jump", 3, 0, 3, 40},
    {"slow_disk", 4, 5 * kSecond, 20, 2500},
    {"fail_sync", 2, 4 * kSecond, 1, 8},
    {"fail_write", 1, 4 * kSecond, 1, 8},
    {"disk_full", 8, 12 * kSecond, 0, 2 * kDiskFullFrom},
    {"harm_disk", 6, 3 * kSecond, 0, UINT32_MAX},
    {"lose_disk", 4, 0, 0, 0},
    {"campaign", 5, 0, 0, 0},
    {"change_members", 8, 0, 0, UINT32_MAX},
    {"transfer_leader", 4, 0, 0, 0},
    {"forget_leader", 2, 0, 0, 0},
    {"foreign_disk", 0, 0, 0, 0},         // see AddFoundingFaults
    {"empty_disks", 0, 0, 0, 0},          // see AddEmptyDiskFaults
    {"overload", 0, 14 * kSecond, 0, 0},  // see AddOverloadFaults, also for the next one
    {"busy_link", 0, 4 * kSecond, 0, 0},
    {"fail_execute", 0, 2 * kSecond, 1, 8},  // see AddDatabaseFaults, also for those below
    {"fail_database_sync", 0, 2 * kSecond, 1, 1},
    {"slow_applies", 0, 8 * kSecond, 200, 1400},
    {"slow_copies", 0, 10 * kSecond, 2000, 6000},
    {"busy_slots", 0, 15 * kSecond, 0, 0},
    {"harm_snapshot", 0, kSecond, 0, UINT32_MAX},
}};

// What clocks are allowed to do where leases depend on them.
constexpr KindRow kGoodClock = {"clock_drift", 4, 8 * kSecond, 930, 1070};

const KindRow& RowOf(FaultKind kind, const FaultScheduleOptions& options) {
  if (options.good_clocks && kind == FaultKind::kClockDrift) return kGoodClock;
  return kRows[static_cast<size_t>(kind)];
}

FaultKind DrawKind(memory::SplitMix& random, const std::array<uint32_t, kFaultKinds>& weights) {
  uint64_t sum = 0;
  for (uint32_t weight : weights) sum += weight;
  uint64_t at = random.Below(sum);
  for (size_t i = 0; i < kFaultKinds; ++i) {
    if (at < weights[i]) return static_cast<FaultKind>(i);
    at -= weights[i];
  }
  return FaultKind::kCrash;
}

// Each run favours some kinds and leaves others out, so that runs differ from each other more than
// draws from one mixture would.
std::array<uint32_t, kFaultKinds> DrawWeights(memory::SplitMix& random, bool good_clocks) {
  std::array<uint32_t, kFaultKinds> weights{};
  uint32_t sum = 0;
  for (size_t i = 0; i < kFaultKinds; ++i) {
    if (kRows[i].weight == 0) continue;
    const uint64_t swarm = random.Below(4);
    weights[i] = swarm == 0 ? 0 : kRows[i].weight * (swarm == 3 ? 4 : 1);
    const auto kind = static_cast<FaultKind>(i);
    if (good_clocks && kind == FaultKind::kClockJump) weights[i] = 0;
    sum += weights[i];
  }
  if (sum == 0) weights[0] = 1;
  return weights;
}

// Sets the amount and the duration.
void DrawExtent(memory::SplitMix& random, const FaultScheduleOptions& options, Fault& fault) {
  const KindRow& row = RowOf(fault.kind, options);
  fault.amount = fault.kind == FaultKind::kPartition
                     ? random.Below(uint64_t{1} << (options.replicas + options.clients))
                     : row.least + random.Below(row.most - row.least + 1);
  if (row.longest > 0) {
    fault.duration = row.longest / 10 +
                     static_cast<VirtualTime>(random.Below(static_cast<uint64_t>(row.longest)));
  }
}

// Episodes of faults that matter only together. Many hit all machines, to include the leader.
void AddDatabaseFaults(const FaultScheduleOptions& options, std::vector<Fault>& faults) {
  using enum FaultKind;
  memory::SplitMix random(options.seed ^ 0x6461746162617365);
  const auto add = [&](Fault fault) {
    fault.b = (fault.a + 1) % options.replicas;
    if (fault.time < options.until) faults.push_back(fault);
  };
  const auto draw = [&](FaultKind kind, VirtualTime time, uint32_t replica) {
    Fault fault{.time = time, .kind = kind, .a = replica};
    DrawExtent(random, options, fault);
    add(fault);
  };
  const auto draw_for_all = [&](FaultKind kind, VirtualTime time) {
    for (uint32_t replica = 0; replica < options.replicas; ++replica) draw(kind, time, replica);
  };
  for (uint64_t episodes = 1 + random.Below(5); episodes > 0; --episodes) {
    const auto time = static_cast<VirtualTime>(random.Below(static_cast<uint64_t>(options.until)));
    const auto replica = static_cast<uint32_t>(random.Below(std::min(options.replicas, 3U)));
    switch (random.Below(7)) {
      case 0:
        draw(kFailExecute, time, replica);
        break;
      case 1:
        draw(kFailDatabaseSync, time, replica);
        break;
      case 2:
        draw(kHarmSnapshot, time, replica);
        break;
      case 3:  // a new member waits for a slot
        draw(kLoseDisk, time, replica);
        draw_for_all(kBusySlots, time);
        break;
      case 4:  // a member is far behind a leader that is replaying
        add({.time = time, .duration = 6 * kSecond, .kind = kCrash, .a = replica});
        draw_for_all(kSlowApplies, time + (5 * kSecond));
        draw_for_all(kProcessEnd, time + (5 * kSecond));
        break;
      case 5:  // checkpoints overtake a new member's copy, and its transfer breaks
        draw_for_all(kSlowCopies, time);
        draw(kLoseDisk, time, replica);
        draw(kPause, time + static_cast<VirtualTime>(3 + random.Below(5)) * kSecond, replica);
        break;
      default:  // without clients, the restart after a new member restores its full snapshot
        add({.time = time,
             .duration = 8 * kSecond,
             .kind = kPartition,
             .amount = (uint64_t{1} << options.replicas) - 1});
        draw(kLoseDisk, time, replica);
        draw_for_all(kProcessEnd, time + (3 * kSecond));
        draw(kHarmSnapshot, time + (8 * kSecond), (replica + 1) % options.replicas);
        break;
    }
  }
}

// On all machines, to include the leader.
void AddOverloadFaults(const FaultScheduleOptions& options, std::vector<Fault>& faults) {
  memory::SplitMix random(options.seed ^ 0x6f766572);
  for (const FaultKind kind : {FaultKind::kOverload, FaultKind::kBusyLink}) {
    if (random.Below(3) != 0) continue;
    Fault fault = {
        .time = static_cast<VirtualTime>(random.Below(static_cast<uint64_t>(options.until))),
        .kind = kind};
    DrawExtent(random, options, fault);
    for (; fault.a < options.replicas; ++fault.a) {
      fault.b = (fault.a + 1) % options.replicas;
      faults.push_back(fault);
    }
  }
}

// Disks are missing during the founding, or later while the remaining founders are late.
void AddEmptyDiskFaults(const FaultScheduleOptions& options, std::vector<Fault>& faults) {
  memory::SplitMix random(options.seed ^ 0x656d707479);
  const uint32_t founders = options.awaited_founders;
  const auto add = [&](Fault fault) {
    fault.b = (fault.a + 1) % options.replicas;
    if (fault.time < options.until) faults.push_back(fault);
  };
  for (const VirtualTime latest : {3 * kSecond, options.until}) {
    if (random.Below(2) == 0) continue;
    const auto time = static_cast<VirtualTime>(random.Below(static_cast<uint64_t>(latest)));
    const auto first = static_cast<uint32_t>(random.Below(founders));
    add({.time = time, .duration = 6 * kSecond, .kind = FaultKind::kEmptyDisks, .a = first});
    for (uint32_t late = (founders / 2) + 1; late < founders; ++late) {
      add({.time = time + 1,
           .duration = static_cast<VirtualTime>(1 + random.Below(6)) * kSecond,
           .kind = FaultKind::kProcessEnd,
           .a = (first + late) % founders});
    }
  }
}

// The other faults rarely hit the first election, or keep a founder away until the group is in use.
void AddFoundingFaults(const FaultScheduleOptions& options, std::vector<Fault>& faults) {
  memory::SplitMix random(options.seed ^ 0x666f756e64);
  const auto draw_time = [&](VirtualTime below) {
    return static_cast<VirtualTime>(random.Below(static_cast<uint64_t>(below)));
  };
  const auto add = [&](Fault fault) {
    fault.b = (fault.a + 1) % options.replicas;
    if (fault.time < options.until) faults.push_back(fault);
  };
  const bool crashes = random.Below(4) == 0;
  for (uint32_t replica = 0; crashes && replica < options.replicas; ++replica) {
    add({.time = kSecond / 2,
         .duration = draw_time(2 * kSecond),
         .kind = FaultKind::kCrashInWrite,
         .a = replica,
         .amount = 1 + random.Below(12)});
  }
  if (random.Below(3) == 0) {
    const auto founder = static_cast<uint32_t>(random.Below(std::min(options.replicas, 3U)));
    const VirtualTime back = 4 * kSecond + draw_time(8 * kSecond);
    if (random.Below(4) != 0)
      add({.duration = back + kSecond, .kind = FaultKind::kCrash, .a = founder});
    add({.time = back,
         .duration = kSecond + draw_time(8 * kSecond),
         .kind = FaultKind::kForeignDisk,
         .a = founder,
         .amount = random.Below(UINT32_MAX)});
  }
  std::ranges::stable_sort(faults, {}, &Fault::time);
}

}  // namespace

absl::string_view FaultName(FaultKind kind) { return kRows[static_cast<size_t>(kind)].name; }

std::string ToString(const Fault& fault) {
  return absl::StrFormat("%.3fs %s a=%u b=%u amount=%u for %.3fs",
                         static_cast<double>(fault.time) / kSecond, FaultName(fault.kind), fault.a,
                         fault.b, fault.amount, static_cast<double>(fault.duration) / kSecond);
}

std::vector<Fault> DrawFaults(const FaultScheduleOptions& options) {
  memory::SplitMix random(options.seed ^ 0x6661756c74);
  const std::array<uint32_t, kFaultKinds> weights = DrawWeights(random, options.good_clocks);
  const VirtualTime mean_gap = (150 + static_cast<VirtualTime>(random.Below(2000))) * kMillisecond;
  std::vector<Fault> faults;
  VirtualTime now = kSecond / 2;
  while (true) {
    now += static_cast<VirtualTime>(random.Below(static_cast<uint64_t>(2 * mean_gap)));
    if (now >= options.until) {
      if (options.has_databases) AddDatabaseFaults(options, faults);
      if (options.awaited_founders > 0) AddEmptyDiskFaults(options, faults);
      if (options.forwards_proposals) AddOverloadFaults(options, faults);
      AddFoundingFaults(options, faults);
      return faults;
    }
    Fault fault{.time = now, .kind = DrawKind(random, weights)};
    fault.a = static_cast<uint32_t>(random.Below(options.replicas));
    fault.b = static_cast<uint32_t>(
        (fault.a + 1 + random.Below(std::max<uint32_t>(options.replicas, 2) - 1)) %
        options.replicas);
    DrawExtent(random, options, fault);
    faults.push_back(fault);
  }
}

}  // namespace blixard::raft
