#include "bench/operations/states.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/quality/huawei_trace.h"
#include "bench/quality/traces.h"
#include "glog/logging.h"
#include "rpc/replay/traces/azure_packing.h"
#include "scheduler/search/query.h"
#include "scheduler/state/node_parts.h"

namespace blixard::bench {
namespace {

using scheduler::Fleet;
using scheduler::Resources;
using scheduler::TestCluster;

constexpr size_t kAzureNodes = 1460;
constexpr Resources kServer = {.vcpu_milli = 48'000, .memory_mib = 768 * 1024};
constexpr size_t kNowhere = SIZE_MAX;

size_t ChooseServer(const std::vector<Resources>& used, const Resources& vm, State state) {
  const auto load = [&](size_t row) {
    return uint64_t{used[row].vcpu_milli} * kServer.memory_mib +
           uint64_t{used[row].memory_mib} * kServer.vcpu_milli;
  };
  size_t best = kNowhere;
  for (size_t row = 0; row < used.size(); ++row) {
    if (used[row].vcpu_milli + vm.vcpu_milli > kServer.vcpu_milli ||
        used[row].memory_mib + vm.memory_mib > kServer.memory_mib) {
      continue;
    }
    if (state == State::kAzureFirstFit) return row;
    if (best == kNowhere || load(row) < load(best)) best = row;
  }
  return best;
}

// The row of each VM after 14 days.
std::vector<size_t> ReplayAzure(const std::vector<rpc::traces::VmArrival>& vms, State state) {
  std::vector<std::tuple<double, bool, size_t>> events;
  for (size_t i = 0; i < vms.size(); ++i) {
    events.emplace_back(vms[i].arrives_days, true, i);
    events.emplace_back(vms[i].departs_days, false, i);
  }
  std::ranges::sort(events);
  std::vector<Resources> used(kAzureNodes);
  std::vector<size_t> rows(vms.size(), kNowhere);
  for (const auto& [day, is_arrival, i] : events) {
    if (day > 14) break;
    const Resources& size = vms[i].resources;
    if (is_arrival) rows[i] = ChooseServer(used, size, state);
    if (rows[i] == kNowhere) continue;
    used[rows[i]] = is_arrival ? used[rows[i]] + size : used[rows[i]] - size;
    if (!is_arrival) rows[i] = kNowhere;
  }
  return rows;
}

void CheckFingerprint(const TestCluster& cluster, std::pair<size_t, size_t> vms_and_row_sum) {
  size_t sum = 0;
  for (const auto& vm : cluster.vms) sum += Fleet::RowOf(vm.holding.node);
  CHECK_EQ(cluster.vms.size(), vms_and_row_sum.first);
  CHECK_EQ(sum, vms_and_row_sum.second);
}

void BuildAzure(State state, TestCluster& cluster) {
  const auto vms =
      rpc::traces::ReadAzurePacking(TracePath("azure-packing/bernoulli_0.csv")).value();
  const std::vector<size_t> rows = ReplayAzure(vms, state);
  size_t nodes = kAzureNodes;
  if (state == State::kAzureWorstFitTimes14) nodes *= 14;
  if (state == State::kAzureWorstFitTimes68) nodes *= 68;
  for (size_t row = 0; row < nodes; ++row) {
    CHECK(cluster.ledger.AddNode({.name = absl::StrCat("s", row), .capacity = kServer}).ok());
  }
  for (size_t first = 0; first < nodes; first += kAzureNodes) {
    for (size_t i = 0; i < vms.size(); ++i) {
      if (rows[i] == kNowhere) continue;
      cluster.AddVm(cluster.Resolve({.vm = {.resources = vms[i].resources}}),
                    {.node = Fleet::IdOfRow(first + rows[i])});
    }
    if (first > 0) continue;
    CheckFingerprint(cluster, state == State::kAzureFirstFit ? std::pair(6958, 3'698'365)
                                                             : std::pair(6829, 5'048'980));
  }
}

std::optional<scheduler::Holding> FindFirstFit(TestCluster& cluster,
                                               const scheduler::Claim& claim) {
  const Fleet& fleet = cluster.ledger.fleet();
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const scheduler::NodeId node = Fleet::IdOfRow(row);
    if (!fleet.HasRoom(node, claim.demand) ||
        CheckNode(cluster.engine, claim, node, scheduler::CheckFor::kPlacement) !=
            scheduler::Misfit::kNone)
      continue;
    const uint8_t cells = CellsThatFit(fleet.parts(row), claim.demand);
    return scheduler::Holding{
        .node = node,
        .cells = static_cast<uint8_t>(claim.demand.cells == 1 ? cells & -cells : cells)};
  }
  return std::nullopt;
}

void BuildHuawei(TestCluster& cluster) {
  for (const auto& host : ReadHuaweiHosts()) CHECK(cluster.ledger.AddNode(host).ok());
  std::vector<scheduler::ResidentVm> leaving;
  size_t position = 0;
  for (const scheduler::PlaceRequest& request : ReadHuaweiRequests("C1")) {
    for (const std::string& group : request.groups) {
      if (!cluster.ledger.groups().Find(group).ok()) cluster.DefineGroup(group, HuaweiRule(group));
    }
    const bool leaves = position++ % 3 == 0;
    const scheduler::Claim claim = cluster.Resolve(request);
    const auto holding = FindFirstFit(cluster, claim);
    if (!holding) continue;
    cluster.AddVm(claim, *holding);
    if (!leaves) continue;
    leaving.push_back(cluster.vms.back());
    cluster.vms.pop_back();
  }
  for (const auto& vm : leaving) cluster.ledger.Leave(vm.claim, vm.holding);
  CheckFingerprint(cluster, {3194, 1'523'184});
}

}  // namespace

void BuildState(State state, TestCluster& cluster) {
  state == State::kHuawei ? BuildHuawei(cluster) : BuildAzure(state, cluster);
}

}  // namespace blixard::bench
