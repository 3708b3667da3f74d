// Sizes, exhausts and trims the process-wide pools of proposals and VM configurations, and checks
// that using them with interned strings, a collection with headroom and a cache allocates nothing.
#include <glog/logging.h>

#include <string>
#include <utility>
#include <vector>

#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/headroom.h"
#include "memory_optimization/intern.h"
#include "memory_optimization/pool_registry.h"
#include "memory_optimization/small_vec.h"
#include "raft/runtime/raft_proposal.h"
#include "scheduler/core/vm_config.h"

namespace {

namespace memory = blixard::memory;
namespace raft = blixard::raft;
namespace scheduler = blixard::scheduler;

constexpr size_t kPoolSize = 64;

struct Vm {
  memory::InternedString status;
  memory::SmallVec<int> disks;  // 8 need no heap
};

using Images = memory::ArcCache<int, std::string>;

Vm CreateVm(Images& images) {
  const auto image = images.GetOrCreate(12, [] { return std::string("images/debian-12.qcow2"); });
  CHECK(image.ok());

  // Both return to their pools, and keep the capacity of their strings.
  const auto config = scheduler::AcquireVmConfig();
  const auto proposal = raft::AcquireRaftProposal();
  CHECK(config && proposal);
  config->name = "a-name-that-needs-the-heap";
  proposal->request.append(config->name).append(**image);

  return {.status = memory::Intern("running").value(), .disks = {1, 2, 3, 4, 5, 6, 7, 8}};
}

// An exhausted pool returns an empty handle, which is how overload shows.
void CheckLimit(auto acquire) {
  std::vector<decltype(acquire())> held;
  while (auto object = acquire()) held.push_back(std::move(object));
  CHECK_EQ(held.size(), kPoolSize);
}

}  // namespace

int main() {
  // Before the first use of each pool.
  CHECK(raft::SetProposalPoolSize(kPoolSize).ok());
  CHECK(scheduler::SetVmConfigPoolSize(kPoolSize).ok());
  CHECK(scheduler::SetVmConfigPoolMinSize(8).ok());  // built now, and never trimmed

  Images images({.name = "images", .max_entries = 100});
  std::vector<Vm> vms;
  vms.reserve(memory::WithHeadroom(1000));
  vms.push_back(CreateVm(images));  // warms up the pools and the cache

  memory::AllocationTracker tracker("creating VMs");
  while (vms.size() < 1200) vms.push_back(CreateVm(images));
  CHECK_EQ(tracker.Finish().Print().allocations, 0U);
  CHECK(vms.back().status == memory::vm_status::kRunning);  // compares pointers

  CheckLimit(raft::AcquireRaftProposal);
  CheckLimit(scheduler::AcquireVmConfig);
  CHECK(!raft::SetProposalPoolSize(2 * kPoolSize).ok()) << "too late";

  memory::PoolRegistry::Global().TrimIdle();  // after a burst
  memory::PoolRegistry::Global().ForEach([](auto name, const memory::PoolStats& stats) {
    CHECK(name != "vm_config" || stats.idle == 8);
  });
}
