// What a snapshot of the placement state costs: the moment that applying waits (freezing), what
// applying pays while the view lives (copies of pages), and what another thread does meanwhile.
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "bench/rows.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/repeat_terms.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::bench {
namespace {

using scheduler::PlacementStateMachine;
using scheduler::RequestOp;

constexpr size_t kVmsPerNode = 50;
constexpr uint64_t kRememberedRequests = 262'144;

class NoOutcomes : public raft::OutcomeSink {
 public:
  void Set(size_t, absl::string_view) override {}
};

// Takes the bytes and forgets them.
class CountingSink : public raft::SnapshotSink {
 public:
  absl::Status Write(absl::string_view bytes) override {
    bytes_ += bytes.size();
    return absl::OkStatus();
  }
  uint64_t bytes() const { return bytes_; }

 private:
  uint64_t bytes_ = 0;
};

class StringSink : public raft::SnapshotSink {
 public:
  absl::Status Write(absl::string_view bytes) override {
    absl::StrAppend(&bytes_, bytes);
    return absl::OkStatus();
  }
  const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
};

class StringSource : public raft::SnapshotSource {
 public:
  explicit StringSource(absl::string_view bytes) : rest_(bytes) {}
  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    const size_t read = rest_.copy(into.data(), into.size());
    rest_.remove_prefix(read);
    return read;
  }

 private:
  absl::string_view rest_;
};

// Who asks decides what is remembered of their requests.
enum class Clients {
  kSilent,     // the requests of the last 2 minutes are remembered
  kWithTerms,  // what was answered is forgotten
};

// A cluster full of VMs, which remembers as many requests as it may.
class Cluster {
 public:
  explicit Cluster(size_t vms, Clients clients = Clients::kSilent) : vms_(vms), clients_(clients) {
    planner_.BeginTerm({1});
    for (size_t node = 0; node * kVmsPerNode < vms; ++node) {
      Apply({.op = RequestOp::kRegisterNode,
             .name = Name("node-", node),
             .resources = {
                 .vcpu_milli = 100 * kVmsPerNode, .memory_mib = 1'000'000, .disk_gib = 100'000}});
    }
    for (size_t vm = 0; vm < vms; ++vm) Create(vm);
    while (index_ < kRememberedRequests) Churn();
  }

  // Replaces a VM by another one, all over the table.
  void Churn() {
    const size_t vm = (churned_++ * 7919) % vms_;
    Apply({.op = RequestOp::kDeleteVm, .name = Name("vm-", vm)});
    Create(vm);
  }

  PlacementStateMachine& machine() { return machine_; }

 private:
  absl::string_view Name(absl::string_view kind, size_t number) {
    name_.clear();
    absl::StrAppend(&name_, kind, number);
    return name_;
  }

  void Create(size_t vm) {
    Apply({.op = RequestOp::kCreateVm,
           .name = Name("vm-", vm),
           .resources = {.vcpu_milli = 100, .memory_mib = 100, .disk_gib = 1}});
  }

  raft::LogClock::TimePoint Now() const {
    constexpr uint64_t kRequestsPerSecond = kRememberedRequests / raft::kSilentRepeatSeconds;
    return raft::LogClock::TimePoint(std::chrono::seconds(index_ / kRequestsPerSecond));
  }

  void Apply(scheduler::Request request) {
    request.id = {.client_id = 1, .sequence = ++index_};
    if (clients_ == Clients::kWithTerms) {
      request.terms = {.answered_through = {index_ > 100 ? index_ - 100 : 0}, .repeat_seconds = 30};
    }
    request_.clear();
    scheduler::EncodeRequest(request, &request_);
    memory::Buffer payload = memory::BufferPool::Default().Acquire(1024).value();
    planner_.Plan({index_}, {request_}, payload);
    machine_.Apply({.term = {1}, .index = {index_}}, payload.view(), outcomes_);
  }

  const size_t vms_;
  const Clients clients_;
  PlacementStateMachine machine_{{.checkpoint_interval = 1 << 20}};
  scheduler::PlacementPlanner planner_{machine_, {.clock = [this] { return Now(); }}};
  NoOutcomes outcomes_;
  uint64_t index_ = 0;
  uint64_t churned_ = 0;
  std::string name_;
  std::string request_;
};

// One for all benchmarks of a size: it takes long to make.
Cluster& ClusterOf(size_t vms) {
  static std::unique_ptr<Cluster> cluster;
  static size_t size = 0;
  if (size != vms) {
    cluster = std::make_unique<Cluster>(vms);
    size = vms;
  }
  return *cluster;
}

void BM_FreezeState(benchmark::State& state) {
  Cluster& cluster = ClusterOf(static_cast<size_t>(state.range(0)));
  for (auto _ : state) {
    const std::unique_ptr<raft::StateView> view = cluster.machine().Freeze();
    benchmark::DoNotOptimize(view.get());
  }
}
BENCHMARK(BM_FreezeState)->Arg(50'000)->Arg(500'000);

void BM_WriteState(benchmark::State& state) {
  const std::unique_ptr<raft::StateView> view =
      ClusterOf(static_cast<size_t>(state.range(0))).machine().Freeze();
  for (auto _ : state) {
    CountingSink sink;
    CHECK(view->WriteTo(sink).ok());
    state.counters["bytes"] = static_cast<double>(sink.bytes());
  }
}
BENCHMARK(BM_WriteState)->Arg(50'000)->Unit(benchmark::kMillisecond);

void BM_RestoreState(benchmark::State& state) {
  StringSink sink;
  CHECK(ClusterOf(static_cast<size_t>(state.range(0))).machine().Freeze()->WriteTo(sink).ok());
  PlacementStateMachine machine({.checkpoint_interval = 1 << 20});
  for (auto _ : state) {
    StringSource source(sink.bytes());
    CHECK(machine.Restore(source).ok());
  }
}
BENCHMARK(BM_RestoreState)->Arg(50'000)->Unit(benchmark::kMillisecond);

// Two commands each. With a view that is replaced by a fresh one every `range(1)` changes: 0 never.
void BM_ChurnBesideView(benchmark::State& state) {
  Cluster& cluster = ClusterOf(static_cast<size_t>(state.range(0)));
  std::unique_ptr<raft::StateView> view;
  int64_t changes = 0;
  for (auto _ : state) {
    if (state.range(1) != 0 && changes++ % state.range(1) == 0) {
      state.PauseTiming();
      view = cluster.machine().Freeze();
      state.ResumeTiming();
    }
    cluster.Churn();
  }
}
BENCHMARK(BM_ChurnBesideView)->Args({50'000, 0})->Args({50'000, 10'000})->Args({50'000, 100});

// Two commands each: what planning and applying cost by who asks.
void BM_Churn(benchmark::State& state) {
  static std::map<int64_t, Cluster> clusters;
  Cluster& cluster =
      clusters.try_emplace(state.range(0), 50'000, static_cast<Clients>(state.range(0)))
          .first->second;
  for (auto _ : state) cluster.Churn();
}
BENCHMARK(BM_Churn)->DenseRange(0, 1);

const bool rows =
    Promise({{.subject = "freeze 50,000 VMs, 1,000 nodes and 262,144 requests",
              .benchmark = "BM_FreezeState/50000",
              .peers = {{.name = "full encoding", .benchmark = "BM_WriteState/50000"}}},
             {.subject = "freeze 500,000 VMs, 10,000 nodes and 262,144 requests",
              .benchmark = "BM_FreezeState/500000"},
             {.subject = "delete + create during a snapshot",
              .benchmark = "BM_ChurnBesideView/50000/10000",
              .peers = {{.name = "no snapshot", .benchmark = "BM_ChurnBesideView/50000/0"}}},
             {.subject = "delete + create, new snapshot every 100",
              .benchmark = "BM_ChurnBesideView/50000/100"},
             {.subject = "delete + create, default retry window",
              .benchmark = "BM_Churn/0",
              .peers = {{.name = "with answered_through", .benchmark = "BM_Churn/1"}}},
             {.subject = "restore a state of 50,000 VMs", .benchmark = "BM_RestoreState/50000"}});

}  // namespace
}  // namespace blixard::bench
