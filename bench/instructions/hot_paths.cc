// Runs the hot paths under Callgrind, for instruction_counts.py. Each path dumps one profile, named
// "OPERATIONS NAME". Inputs are fixed and time is virtual, so the machine's load changes no count.
// Prints the compiler that built it.
#include <benchmark/benchmark.h>
#include <glog/logging.h>
#include <valgrind/callgrind.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/raft/core_group.h"
#include "bench/scheduler/workload.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/string_pool.h"
#include "raft/core/checksum.h"
#include "raft/core/message_codec.h"
#include "raft/runtime/raft_proposal.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::bench {
namespace {

constexpr size_t kOperations = 2048;  // of each path, after as many to warm up
constexpr size_t kNodes = 1024;
constexpr size_t kPayloadBytes = 256;
constexpr scheduler::Resources kVmSize = {.vcpu_milli = 1'000, .memory_mib = 1'024};

// Counting is off at the start.
void ToggleCounting() { CALLGRIND_TOGGLE_COLLECT; }

void DumpProfile(absl::string_view name) {
  const std::string label = absl::StrCat(kOperations, " ", name);
  CALLGRIND_DUMP_STATS_AT(label.c_str());
}

// Not inlined, so that adding a path does not change the code of the others.
[[gnu::noinline]] void Repeat(const auto& operation) {
  for (size_t i = 0; i < kOperations; ++i) operation(i);
}

void Count(absl::string_view name, const auto& operation) {
  Repeat(operation);
  ToggleCounting();
  Repeat(operation);
  ToggleCounting();
  DumpProfile(name);
}

void CountPools() {
  struct Object {
    uint64_t value = 0;
    void Reset() { value = 0; }
  };
  memory::ObjectPool<Object> pool("objects", {.min_size = 64, .max_size = 1024});
  pool.Warm();
  Count("object pool: acquire + release", [&](size_t) {
    const memory::Pooled<Object> object = pool.Acquire();
    benchmark::DoNotOptimize(&*object);
  });
  Count("buffer pool: acquire + release",
        [](size_t) { CHECK(memory::BufferPool::Default().Acquire(kPayloadBytes).ok()); });
}

void CountLookups() {
  std::vector<std::string> names(kOperations);
  for (size_t i = 0; i < names.size(); ++i) names[i] = absl::StrCat("tenant-name-", 100'000 + i);
  memory::StringPool strings({.max_strings = 2 * kOperations});
  Count("string pool: hit", [&](size_t i) { CHECK(strings.Intern(names[i]).ok()); });
  memory::ArcCache<std::string, size_t> cache({.name = "cache", .max_entries = 4 * kOperations});
  Count("ArcCache: hit",
        [&](size_t i) { CHECK(cache.GetOrCreate(names[i], [i] { return i; }).ok()); });
}

void CountMessageCodec() {
  const std::string payload(kPayloadBytes, 'p');
  raft::Message sent;
  sent.type = raft::MessageType::kAppend;
  sent.term = {2};
  raft::Entry& entry = sent.entries.emplace_back();
  entry.term = {2};
  entry.index = {1};
  entry.type = raft::EntryType::kCommand;
  entry.payload = memory::BufferPool::Default().AcquireCopy(payload).value();
  entry.payload_crc32c = raft::PayloadCrc32c(payload);
  raft::Message received;
  std::string frame;
  Count("Raft: encode + decode an append", [&](size_t) {
    frame.clear();
    raft::EncodeMessage(sent, frame);
    CHECK(raft::DecodeMessage(frame, memory::BufferPool::Default(), received).ok());
  });
}

void CountCommits() {
  const std::string payload(kPayloadBytes, 'p');
  CoreGroup group(3);
  Count("Raft: commit on three voters", [&](size_t i) {
    group.Propose(payload);
    group.Settle();
    if (i + 1 == kOperations) group.Compact();
  });
  CHECK_EQ(group.applied(), 2 * kOperations);
}

void CountPlacements(const Workload& workload) {
  WorkloadGenerator generator(workload, kNodes, memory::SplitMix(1));
  scheduler::Scheduler scheduler;
  for (size_t i = 0; i < kNodes; ++i) CHECK(scheduler.AddNode(generator.Node(i)).ok());
  std::vector<scheduler::PlacedVm> vms = FillFleet(workload, generator, scheduler);
  if (workload.Has(kCustomScore)) {
    scheduler.AddScore(
        [](const scheduler::Fleet&, scheduler::NodeId node, const scheduler::VmSpec&) {
          return static_cast<float>(static_cast<uint32_t>(node) % 10);
        });
  }
  Count("remove + place: " + workload.name, [&](size_t i) {
    scheduler::PlacedVm& vm = vms[generator.Below(vms.size())];
    scheduler.Remove(vm);
    vm = scheduler.Place(generator.Request(i)).value();
  });
}

void CountProposals() {
  Count("CreateVm: encode a pooled proposal", [](size_t i) {
    const memory::Pooled<raft::RaftProposal> proposal = raft::AcquireRaftProposal();
    scheduler::EncodeRequest({.op = scheduler::RequestOp::kCreateVm,
                              .id = {.client_id = 1, .sequence = i + 1},
                              .name = "vm-123456",
                              .resources = kVmSize},
                             &proposal->request);
  });
}

// A leader's planner and state machine, at the newest feature level. Every request must succeed.
class CountedLeader final : private raft::OutcomeSink {
 public:
  enum class Stage : uint8_t { kNone, kPlan, kApply };

  CountedLeader() {
    machine_.SetLevel({.raft = 1, .state_machine = scheduler::kNewestLevel});
    planner_.BeginTerm(raft::Term{1});
    for (size_t i = 0; i < kNodes; i += kRequestsPerEntry) {
      Commit(scheduler::RequestOp::kRegisterNode, {48'000, 768 << 10}, Stage::kNone);
    }
  }

  void CreateVms(Stage counted) {
    for (size_t i = 0; i < kOperations; i += kRequestsPerEntry) {
      Commit(scheduler::RequestOp::kCreateVm, kVmSize, counted);
    }
  }

 private:
  static constexpr size_t kRequestsPerEntry = 16;

  void Commit(scheduler::RequestOp op, const scheduler::Resources& resources, Stage counted) {
    std::array<std::string, kRequestsPerEntry> requests;
    for (std::string& request : requests) {
      const std::string name = absl::StrCat("name-", ++sequence_);
      scheduler::EncodeRequest({.op = op,
                                .id = {.client_id = 1, .sequence = sequence_},
                                .name = name,
                                .resources = resources},
                               &request);
    }
    const std::vector<absl::string_view> views(requests.begin(), requests.end());
    const raft::LogIndex index = machine_.applied_index() + 1;
    memory::Buffer entry = memory::BufferPool::Default().Acquire(size_t{512} << 10).value();
    const auto run = [counted](Stage stage, const auto& work) {
      if (stage == counted) ToggleCounting();
      work();
      if (stage == counted) ToggleCounting();
    };
    run(Stage::kPlan, [&] { planner_.Plan(index, views, entry); });
    run(Stage::kApply, [&] { machine_.Apply({.term = {1}, .index = index}, entry.view(), *this); });
    CHECK_EQ(succeeded_, sequence_);
  }

  void Set(size_t /*position*/, absl::string_view outcome) override {
    if (static_cast<scheduler::OutcomeCode>(outcome[0]) == scheduler::OutcomeCode::kOk)
      ++succeeded_;
  }

  scheduler::PlacementStateMachine machine_{{}};
  scheduler::PlacementPlanner planner_{
      machine_, {.clock = [] { return std::chrono::steady_clock::time_point(); }}};
  uint64_t sequence_ = 0;
  uint64_t succeeded_ = 0;
};

void CountCreateVm(absl::string_view name, CountedLeader::Stage stage) {
  CountedLeader leader;
  leader.CreateVms(CountedLeader::Stage::kNone);
  leader.CreateVms(stage);
  DumpProfile(name);
}

void CountAll() {
  std::thread([] {}).join();  // glibc and libstdc++ take shortcuts until a second thread starts
  CountPools();
  CountLookups();
  CountMessageCodec();
  CountCommits();
  for (const Workload& workload : AllWorkloads()) {
    if (workload.name == "hosts_azure_zones" || workload.name == "custom_score") {
      CountPlacements(workload);
    }
  }
  CountProposals();
  CountCreateVm("CreateVm: plan", CountedLeader::Stage::kPlan);
  CountCreateVm("CreateVm: apply", CountedLeader::Stage::kApply);
}

}  // namespace
}  // namespace blixard::bench

int main() {
  blixard::bench::CountAll();
#ifdef __clang__
  std::cout << __VERSION__ "\n";
#else
  std::cout << "g++ " __VERSION__ "\n";
#endif
}
