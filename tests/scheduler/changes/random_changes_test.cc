// Random calls of all methods on three replicas, with commits, rollbacks, nested recordings, new
// leaders, reloads and damaged entries.
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/change_format.h"
#include "scheduler/core/change_journal.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_access.h"
#include "tests/scheduler/changes/random_arguments.h"
#include "tests/scheduler/changes/random_calls.h"
#include "tests/scheduler/codec/samples.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

std::string DescribeNodeUse(const Fleet& fleet, NodeId node) {
  const NodeUsage use = fleet.ComputeUsage(node);
  std::string line = absl::StrCat(
      fleet.name(node), " ", use.used.vcpu_milli, " ", use.used.memory_mib, " ", use.used.disk_gib,
      " ", fleet.view(node).vm_count, " ", fleet.expected_end(Fleet::RowOf(node)));
  for (const NodeUsage::Cell& cell : use.cells)
    absl::StrAppend(&line, " c", cell.used.vcpu_milli, "/", cell.used.memory_mib);
  for (const NodeUsage::Device& gpu : use.devices) absl::StrAppend(&line, " g", gpu.used);
  for (const NodeUsage::Other& other : use.others)
    absl::StrAppend(&line, " o", other.used, "/", absl::StrJoin(other.used_by_cell, "/"));
  return line;
}

// What follows from the bookings, but is not in a save.
std::set<std::string> DescribeUse(const Scheduler& scheduler) {
  const Fleet& fleet = scheduler.fleet();
  std::set<std::string> lines = {
      absl::StrCat(scheduler.FindViolations().size(), " ", fleet.failover_reserve(0).free)};
  const GroupTable& groups = LedgerOf(scheduler).groups();
  for (const NodeId node : scheduler.ListNodes()) {
    lines.insert(DescribeNodeUse(fleet, node));
    for (const GroupTable::GroupId group : groups.List(node))
      lines.insert(absl::StrCat(groups.name(group), " on ", fleet.name(node)));
  }
  for (const PlacedVm& vm : scheduler.ListVms()) {
    for (size_t i = 0; i < vm.group_count; ++i)
      lines.insert(absl::StrCat(groups.name(vm.groups[i]), " ", groups.members(vm.groups[i])));
  }
  for (const PoolId id : fleet.pools().List()) {
    const PoolTable::Pool& pool = fleet.pools().at(id);
    lines.insert(absl::StrCat(pool.spec.name, " ", pool.used, " ", pool.claims));
  }
  scheduler.tenants().ForEach([&](const TenantTable::Tenant& tenant) {
    lines.insert(absl::StrCat(tenant.name, " ", tenant.used.vms, " ", tenant.used.vcpu_milli, " ",
                              tenant.used.disk_gib, " ", tenant.used.device_thousandths, " ",
                              tenant.others_used.size()));
  });
  return lines;
}

std::string DescribeHandleAndLoad(const Scheduler& scheduler, const PlacedVm& vm) {
  std::string text = absl::StrCat(vm.slot, "/", vm.generation, "/", vm.id);
  const std::optional<LoadHistory> load = SchedulerAccess::LocalStateOf(scheduler, vm).load;
  if (!load) return text;
  const uint32_t now = load->latest_interval();
  return absl::StrCat(text, " ", now, " ", load->CountSamples(now), " ",
                      load->FindLatest(now).value_or(LoadSample{}).cpu_milli);
}

// What only this scheduler has: node IDs, handles, load histories and last moves.
std::vector<std::string> DescribeLocalState(const Scheduler& scheduler) {
  std::vector<std::string> lines;
  for (const NodeId node : scheduler.ListNodes()) {
    lines.push_back(absl::StrCat(scheduler.fleet().name(node), " ", static_cast<uint32_t>(node),
                                 " ", static_cast<uint64_t>(scheduler.fleet().registration(node))));
  }
  for (const PlacedVm& vm : scheduler.ListVms()) {
    const internal::LocalState local = SchedulerAccess::LocalStateOf(scheduler, vm);
    lines.push_back(absl::StrCat(DescribeHandleAndLoad(scheduler, vm), " ",
                                 static_cast<uint32_t>(local.previous_node), " ",
                                 local.moved_in.value_or(UINT32_MAX)));
  }
  return lines;
}

struct ObservedState {
  explicit ObservedState(const Scheduler& scheduler)
      : save(Encoded(scheduler)),
        use(DescribeUse(scheduler)),
        local(DescribeLocalState(scheduler)) {}

  void ExpectIn(const Scheduler& scheduler) const {
    EXPECT_TRUE(Encoded(scheduler) == save);
    EXPECT_EQ(DescribeUse(scheduler), use);
    EXPECT_EQ(DescribeLocalState(scheduler), local);
  }

  std::string save;
  std::set<std::string> use;
  std::vector<std::string> local;
};

void ExpectChangesRefused(Scheduler& scheduler, const std::string& changes) {
  const ObservedState before(scheduler);
  absl::string_view in = changes;
  EXPECT_FALSE(scheduler.ApplyChanges(in, [](auto*, auto*) { ADD_FAILURE(); }).ok());
  EXPECT_EQ(in.size(), changes.size());
  before.ExpectIn(scheduler);
}

class ReplicaGroup {
 public:
  explicit ReplicaGroup(uint64_t seed) : random_(seed) {}

  void RunRound(uint32_t interval) {
    if (random_.OneIn(40)) leader_ = &replicas_[random_.Below(replicas_.size())];
    if (random_.OneIn(15)) {
      ASSERT_EQ(DecodeAll(Encoded(*leader_), replicas_[kReloaded]), absl::OkStatus());
    }
    for (Scheduler& replica : replicas_) RecordLoads(replica, interval);
    const ObservedState before(*leader_);
    std::map<uint64_t, uint64_t> generations;
    for (const PlacedVm& vm : leader_->ListVms()) generations[vm.id] = vm.generation;
    const std::optional<std::string> changes = Record();
    if (!changes) return before.ExpectIn(*leader_);

    std::set<uint64_t> survivors;
    for (const PlacedVm& vm : leader_->ListVms()) {
      if (vm.id != 0 && generations[vm.id] == vm.generation) survivors.insert(vm.id);
    }
    for (Scheduler& replica : replicas_) {
      if (&replica == leader_) continue;
      if (random_.OneIn(3)) ApplyDamaged(replica, *changes);
      Follow(replica, *changes, survivors);
      if (random_.OneIn(10) && Encoded(replica) != before.save)
        ExpectChangesRefused(replica, *changes);
    }
    if (random_.OneIn(10)) ExpectMirrorIsExact();
  }

 private:
  static constexpr size_t kMirrored = 1;
  static constexpr size_t kReloaded = 2;

  void RecordLoads(Scheduler& replica, uint32_t interval) {
    if (random_.OneIn(40)) {
      ASSERT_EQ(replica.SetPlacementLoad(LoadOptions{.now = interval}), absl::OkStatus());
    }
    if (!random_.OneIn(6)) return;
    for (const PlacedVm& vm : replica.ListVms()) {
      if (random_.OneIn(2)) continue;
      const LoadSample sample = {.cpu_milli = random_.Below(900), .memory_mib = 500};
      ASSERT_EQ(replica.RecordLoad(vm, interval, sample), absl::OkStatus());
    }
  }

  void Call() { PickCall(random_).run(*leader_, random_); }

  // Returns nullopt after a rollback.
  std::optional<std::string> Record() {
    Scheduler::Recording recording(*leader_);
    for (uint32_t calls = random_.OneIn(10) ? 30 : 1 + random_.Below(6); calls > 0; --calls) {
      Call();
      if (!random_.OneIn(10)) continue;
      Scheduler::Recording inner(*leader_);
      Call();
      if (random_.OneIn(2)) inner.Commit();
      Call();
    }
    if (random_.OneIn(3)) return std::nullopt;
    std::string changes;
    EXPECT_EQ(recording.Encode(changes), absl::OkStatus());
    recording.Commit([&](auto* before, auto* after) { Mirror(*leader_, before, after); });
    return changes;
  }

  // `survivors` are the IDs of the VMs that have kept their handles on the leader.
  void Follow(Scheduler& follower, const std::string& changes,
              const std::set<uint64_t>& survivors) {
    const auto describe_survivors = [&] {
      std::vector<std::string> lines;
      lines.reserve(survivors.size());
      for (const uint64_t id : survivors)
        lines.push_back(DescribeHandleAndLoad(follower, follower.FindById(id).value()));
      return lines;
    };
    const std::vector<std::string> handles = describe_survivors();
    absl::string_view in = changes;
    ASSERT_EQ(follower.ApplyChanges(
                  in, [&](auto* before, auto* after) { Mirror(follower, before, after); }),
              absl::OkStatus());
    EXPECT_EQ(in, "");
    EXPECT_TRUE(Encoded(follower) == Encoded(*leader_));
    EXPECT_EQ(DescribeUse(follower), DescribeUse(*leader_));
    EXPECT_EQ(describe_survivors(), handles);
  }

  void FlipBit(std::string& bytes) {
    char& byte = bytes[random_.Below(bytes.size())];
    byte = static_cast<char>(byte ^ 1 << random_.Below(8));
  }

  void ApplyDamaged(Scheduler& follower, std::string changes) {
    absl::string_view in = changes;
    internal::ChangeSet set = internal::ConsumeChangeSet(in).value();
    if (set.changes.empty() || random_.OneIn(2)) {
      random_.OneIn(3) ? changes.resize(random_.Below(changes.size())) : FlipBit(changes);
      return ExpectChangesRefused(follower, changes);
    }
    // With a matching checksum, so that it fails halfway.
    std::string damaged(set.changes);
    FlipBit(damaged);
    set.changes = damaged;
    std::string forged;
    ASSERT_EQ(internal::AppendChangeSet(set, forged), absl::OkStatus());
    const ObservedState before(follower);
    {
      const Scheduler::Recording trial(follower);
      in = forged;
      // Some damage is harmless, e.g. to the key of a node, whose value names it too.
      const bool is_applied = follower.ApplyChanges(in).ok();
      EXPECT_TRUE(Encoded(follower) == (is_applied ? Encoded(*leader_) : before.save));
    }
    before.ExpectIn(follower);
  }

  // Keeps the records of one replica, as an embedder's index would.
  void Mirror(const Scheduler& replica, const Scheduler::VmRecord* before,
              const Scheduler::VmRecord* after) {
    if (&replica != &replicas_[kMirrored]) return;
    if (before != nullptr) {
      EXPECT_FALSE(mirror_.extract(Encoded(*before)).empty());
    }
    if (after != nullptr) mirror_.insert(Encoded(*after));
  }

  void ExpectMirrorIsExact() {
    std::multiset<std::string> records;
    Scheduler::VmRecord record;
    for (const PlacedVm& vm : leader_->ListVms()) {
      ASSERT_EQ(leader_->GetRecord(vm, record), absl::OkStatus());
      records.insert(Encoded(record));
    }
    EXPECT_TRUE(mirror_ == records);
  }

  RandomArguments random_;
  std::array<Scheduler, 3> replicas_;
  Scheduler* leader_ = replicas_.data();
  std::multiset<std::string> mirror_;
};

TEST(RandomChangesTest, FollowersEqualTheLeaderAndRollbacksLeaveNoTrace) {
  for (uint64_t seed = TestSeed(); seed < TestSeed() + SeedCount(60); ++seed) {
    ReplicaGroup group(seed);
    for (uint32_t round = 0; round < 250; ++round) {
      group.RunRound(/*interval=*/round / 50);
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", round " << round;
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
