#include "tests/scheduler/replicated/sample_commands.h"

#include <glog/logging.h>

#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "tests/scheduler/replicated/recording_sink.h"

namespace blixard::scheduler {
namespace {

std::string Encoded(const Request& request) {
  std::string bytes;
  EncodeRequest(request, &bytes);
  return bytes;
}

}  // namespace

std::string RegisterNode(uint64_t sequence, absl::string_view name) {
  return Encoded({.op = RequestOp::kRegisterNode,
                  .id = RequestOf(sequence),
                  .name = name,
                  .resources = kNodeCapacity});
}

std::string RemoveNode(uint64_t sequence, absl::string_view name) {
  return Encoded({.op = RequestOp::kRemoveNode, .id = RequestOf(sequence), .name = name});
}

std::string CreateVm(uint64_t sequence, absl::string_view name) {
  return Encoded(
      {.op = RequestOp::kCreateVm, .id = RequestOf(sequence), .name = name, .resources = kVmSize});
}

std::string DeleteVm(uint64_t sequence, absl::string_view name) {
  return Encoded({.op = RequestOp::kDeleteVm, .id = RequestOf(sequence), .name = name});
}

std::vector<Outcome> CommitEntry(uint64_t index, const std::vector<std::string>& requests,
                                 PlacementStateMachine& machine) {
  PlacementPlanner planner(machine);
  planner.BeginTerm({1});
  const std::vector<absl::string_view> views(requests.begin(), requests.end());
  memory::Buffer payload = memory::BufferPool::Default().Acquire(1 << 16).value();
  CHECK_EQ(planner.Plan({index}, views, payload), views.size());
  RecordingSink sink;
  machine.Apply({.term = {1}, .index = {index}}, payload.view(), sink);
  return sink.outcomes();
}

}  // namespace blixard::scheduler
