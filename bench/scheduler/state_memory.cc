// What nodes and VMs take in the memory of a replica: of the applied state, and of the copy that a
// leader plans on.
#include <fmt/format.h>
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "bench/raft/resident_memory.h"
#include "bench/result.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/state_machine.h"
#include "scheduler/core/names.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::bench {
namespace {

constexpr size_t kNodes = 100'000;
constexpr size_t kVms = 1'000'000;
constexpr double kPromisedOfANode = 256;
constexpr double kPromisedOfAVm = 160;

class NoOutcomes : public raft::OutcomeSink {
  void Set(size_t, absl::string_view) override {}
};

// One replica that leads, without requests to remember.
class Leader {
 public:
  Leader() { planner_.BeginTerm({1}); }

  void Do(scheduler::RequestOp op, absl::string_view name, const scheduler::Resources& resources) {
    request_.clear();
    scheduler::EncodeRequest({.op = op,
                              .id = {.client_id = 1, .sequence = ++index_},
                              .terms = {.answered_through = {index_ - 1}, .repeat_seconds = 30},
                              .name = name,
                              .resources = resources},
                             &request_);
    const absl::string_view view = request_;
    planner_.Plan({index_}, {&view, 1}, payload_);
    machine_.Apply({.term = {1}, .index = {index_}}, payload_.view(), outcomes_);
  }
  absl::string_view last_entry() const { return payload_.view(); }
  void ApplyAsFollower(absl::string_view entry) {
    machine_.Apply({.term = {1}, .index = {++index_}}, entry, outcomes_);
  }
  // A second copy of what belongs to nodes, as another leader would make it.
  void PlanAnew() {
    planner_.EndTerm();
    planner_.BeginTerm({2});
  }
  void Rest() { planner_.EndTerm(); }

 private:
  scheduler::PlacementStateMachine machine_{
      {.limits = {.remembered_requests = 64}, .checkpoint_interval = 1 << 30, .kept_changes = 64}};
  scheduler::PlacementPlanner planner_{machine_};
  NoOutcomes outcomes_;
  memory::Buffer payload_ = memory::BufferPool::Default().Acquire(4096).value();
  std::string request_;
  uint64_t index_ = 0;
};

Result RowOf(const std::string& subject, double mib, size_t count, double promised) {
  const double bytes =
      mib * 1024 * 1024 / static_cast<double>(count) - sizeof(scheduler::InlineName);
  return {.group = "scheduler",
          .subject = subject,
          .value = bytes,
          .unit = "bytes",
          .target = fmt::format("<= {:.0f} bytes", promised),
          .reached = bytes <= promised};
}

std::vector<Result> Measure() {
  Leader leader;
  std::vector<std::string> log;
  log.reserve(kNodes);
  for (size_t i = 0; i < kNodes; ++i) {
    leader.Do(scheduler::RequestOp::kRegisterNode, absl::StrCat("node-", i),
              {.vcpu_milli = 1'000'000, .memory_mib = 1 << 22});
    log.emplace_back(leader.last_entry());
  }
  // A former leader's resident memory still includes its plan, so a follower is measured.
  const double empty = ResidentMiB("self");
  Leader full;
  full.Rest();
  for (const std::string& entry : log) full.ApplyAsFollower(entry);
  const double with_nodes = ResidentMiB("self");
  full.PlanAnew();
  // The first placement builds the index.
  full.Do(scheduler::RequestOp::kCreateVm, "first", {.vcpu_milli = 1000, .memory_mib = 1024});
  const double with_plan = ResidentMiB("self");
  for (size_t i = 0; i < kVms; ++i) {
    full.Do(scheduler::RequestOp::kCreateVm, absl::StrCat("vm-", i),
            {.vcpu_milli = 1000, .memory_mib = 1024});
  }
  const double with_vms = ResidentMiB("self");
  return {RowOf("a node in the applied state, excluding its name", with_nodes - empty, kNodes,
                kPromisedOfANode),
          RowOf("a node in a leader's plan, excluding its name", with_plan - with_nodes, kNodes,
                kPromisedOfANode),
          RowOf("a VM, excluding its name", with_vms - with_plan, kVms, kPromisedOfAVm)};
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  std::string output = "text";
  bool quick = false;
  CLI::App app("Measures what nodes and VMs take in the memory of a replica.");
  app.add_option("--output", output, "text or json")->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "as for the other programs; this one is quick anyway");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const std::vector<blixard::bench::Result> results = blixard::bench::Measure();
  output == "json" ? PrintJson(results, stdout) : PrintText(results, stdout);
  return 0;
}
