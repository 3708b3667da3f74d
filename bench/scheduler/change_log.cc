// The CPU time, allocations and bytes of recording and applying a change, without CPU features and
// with 150 per node. Each time is the best of five rounds, after one that warms up.
#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "bench/cpu_time.h"
#include "memory_optimization/allocation_tracker.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/vm_config.h"

namespace blixard::bench {
namespace {

using scheduler::Scheduler;

constexpr uint32_t kVmsPerNode = 30;
constexpr uint64_t kCalls = 1000;  // in a round
constexpr int kRounds = 6;

class ChangeLogBenchmark {
 public:
  ChangeLogBenchmark(uint32_t nodes, size_t feature_count) {
    std::vector<std::string> features(feature_count);
    for (size_t i = 0; i < features.size(); ++i) features[i] = absl::StrCat("flag_", 100 + i);
    for (uint32_t i = 0; i < nodes; ++i) {
      const auto node =
          leader_.AddNode({.name = absl::StrCat("host-", i), .capacity = {128'000, 1 << 19}});
      CHECK_EQ(leader_.SetCpuFeatures(node.value(), features), absl::OkStatus());
    }
    config_.name = "a-name-that-is-not-short";
    config_.tenant = "acme";
    config_.resources = {2000, 4096};
    for (uint32_t i = 0; i < kVmsPerNode * nodes; ++i) {
      config_.node = absl::StrCat("host-", i % nodes);
      Place(kCalls + 1 + i);
    }
    config_.node.clear();
  }

  void Run() {
    for (int round = 0; round < kRounds; ++round) {
      Time("place, not recorded", [&](uint64_t id) { Place(id); });
      for (uint64_t id = 1; id <= kCalls; ++id) Remove(id);
    }
    LoadFollower();
    for (int round = 0; round < kRounds; ++round) {
      Replicate("place", [&](uint64_t id) { Place(id); });
      Replicate("set options", [&](uint64_t id) {
        CHECK_EQ(leader_.SetOptions(leader_.FindById(id).value(), {.priority = 1}),
                 absl::OkStatus());
      });
      Replicate("remove", [&](uint64_t id) { Remove(id); });
    }
    for (const auto& [name, cost] : costs_) {
      std::printf("  %-24s %6.2f us, %zu allocations in the last round, %zu bytes\n", name.c_str(),
                  cost.seconds * 1e6, cost.allocations, cost.bytes);
    }
  }

 private:
  struct Cost {
    double seconds = std::numeric_limits<double>::infinity();
    size_t allocations = 0;
    size_t bytes = 0;
  };

  void Place(uint64_t id) {
    CHECK_EQ(leader_.PlaceConfig(config_, {.id = id}).status(), absl::OkStatus());
  }
  void Remove(uint64_t id) { leader_.Remove(leader_.FindById(id).value()); }

  Cost& Time(const std::string& name, const auto& call) {
    Cost& cost = costs_[name];
    memory::AllocationTracker tracker("change_log");
    const double seconds = CpuSecondsOf([&] {
      for (uint64_t id = 1; id <= kCalls; ++id) call(id);
    });
    cost.allocations = tracker.Finish().allocations;
    cost.seconds = std::min(cost.seconds, seconds / kCalls);
    return cost;
  }

  void Replicate(const std::string& name, const auto& change) {
    log_.clear();
    Cost& cost = Time(name + ", leader", [&](uint64_t id) {
      Scheduler::Recording recording(leader_);
      change(id);
      CHECK_EQ(recording.Encode(log_), absl::OkStatus());
      recording.Commit();
    });
    cost.bytes = log_.size() / kCalls;
    absl::string_view in = log_;
    Time(name + ", follower",
         [&](uint64_t) { CHECK_EQ(follower_.ApplyChanges(in), absl::OkStatus()); });
    in = log_;
    Time(name + ", with callback", [&](uint64_t) {
      CHECK_EQ(indexed_.ApplyChanges(in, [](const auto*, const auto*) {}), absl::OkStatus());
    });
  }

  void LoadFollower() {
    std::string save;
    const double save_s = CpuSecondsOf([&] { CHECK_EQ(Encode(leader_, save), absl::OkStatus()); });
    absl::string_view in = save;
    const double load_s = CpuSecondsOf([&] { CHECK_EQ(Decode(in, follower_), absl::OkStatus()); });
    const double digest_s = CpuSecondsOf([&] { const Scheduler::Recording first(follower_); });
    std::printf("  once: save %.3f s for %zu bytes, load %.3f s, first recording %.3f s\n", save_s,
                save.size(), load_s, digest_s);
    indexed_ = follower_;
  }

  Scheduler leader_;
  Scheduler follower_;
  Scheduler indexed_;  // a follower that asks for the changed VMs
  scheduler::VmConfig config_;
  std::string log_;
  std::map<std::string, Cost> costs_;
};

}  // namespace
}  // namespace blixard::bench

int main() {
  CHECK(blixard::memory::AllocationTracker::Counting());
  for (const uint32_t nodes : {100, 20'000}) {
    for (const size_t features : {0, 150}) {
      std::printf("%u nodes with %zu CPU features\n", nodes, features);
      blixard::bench::ChangeLogBenchmark(nodes, features).Run();
    }
  }
  return 0;
}
