#include "rpc/cli/manifest/vm_batches.h"

#include <algorithm>
#include <bit>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::rpc::manifest {
namespace {

constexpr size_t kMaxCountedShapes = 256;  // each query costs the server a copy of its nodes
constexpr size_t kMaxPlacementBytes = size_t{240} << 10;
constexpr size_t kMaxGangBytes = size_t{32} << 10;

auto VisitCreation(auto&& request, const auto& visit) {
  if (auto* vms = std::get_if<v1::SubmitVmsRequest>(&request)) return visit(*vms);
  if (auto* guests = std::get_if<v1::SubmitGuestsRequest>(&request)) return visit(*guests);
  return visit(std::get<v1::PlaceVmsRequest>(request));
}

// Sizes within a factor of two count as equal, so that batches stay large.
int SizeClassOf(const v1::NewVm& vm) {
  return static_cast<int>(std::bit_width(vm.resources().vcpu_milli()) +
                          std::bit_width(vm.resources().memory_mib()));
}

// For each VM. It is 0 for a VM that names its node, and for the rarest of very many shapes.
std::vector<uint32_t> CountFeasibleNodes(
    const PhasePlan& phase, absl::FunctionRef<uint32_t(const v1::ExplainVmRequest&)> count_nodes) {
  std::map<std::tuple<std::string, std::string, int, int>, VmBatch> by_shape;
  for (size_t i = 0; i < phase.details.size(); ++i) {
    const v1::NewVm vm = NewVmOf(phase.FirstRequest(i));
    if (!vm.node().empty()) continue;
    const v1::ExplainVmRequest query = QueryFor(phase.details[i].tenant(), vm);
    by_shape[{query.tenant(), query.vm().needs().SerializeAsString(), SizeClassOf(query.vm()),
              static_cast<int>(std::bit_width(query.vm().resources().disk_gib()))}]
        .push_back(i);
  }
  auto shapes = std::ranges::to<std::vector>(std::views::values(by_shape));
  std::ranges::stable_sort(shapes,
                           [](const VmBatch& a, const VmBatch& b) { return a.size() > b.size(); });
  shapes.resize(std::min(shapes.size(), kMaxCountedShapes));
  std::vector<uint32_t> counts(phase.details.size());
  for (const VmBatch& vms : shapes) {
    const uint32_t count =
        count_nodes(QueryFor(phase.details[vms[0]].tenant(), NewVmOf(phase.FirstRequest(vms[0]))));
    for (const size_t vm : vms) counts[vm] = count;
  }
  return counts;
}

struct RankedVm {
  // Whether it may wait, its choice of nodes, whether no strict group binds it, and its negated
  // size.
  std::tuple<bool, uint32_t, bool, int> rank{};
  size_t kind = 0;  // VMs of one kind can share a request
  size_t position = 0;

  friend auto operator<=>(const RankedVm&, const RankedVm&) = default;
};

std::vector<RankedVm> RankVms(const ApplyPlan& plan, const std::vector<uint32_t>& feasible) {
  const PhasePlan& phase = plan.phases[kNewVms];
  std::map<std::string, uint32_t> members;
  for (size_t i = 0; i < phase.details.size(); ++i) {
    const v1::NewVm vm = NewVmOf(phase.FirstRequest(i));
    for (const std::string& group : vm.needs().groups())
      members[group] += plan.strict_groups.count(group);
  }
  std::map<std::string, size_t> kinds;
  std::vector<RankedVm> ranked;
  for (size_t i = 0; i < phase.details.size(); ++i) {
    inventory::Request creation = phase.FirstRequest(i);
    const v1::NewVm vm = NewVmOf(creation);
    uint32_t peers = 0;
    for (const std::string& group : vm.needs().groups()) peers = std::max(peers, members[group]);
    // The members of a strict group take away each other's choices.
    const uint32_t choices = std::min(feasible[i], std::max(2U, feasible[i] / std::max(peers, 1U)));
    const std::string kind = VisitCreation(creation, [](auto& request) {
      request.clear_vms();
      return absl::StrCat(request.GetTypeName(), request.SerializeAsString());
    });
    ranked.push_back({.rank = {MayWait(creation), choices, peers == 0, -SizeClassOf(vm)},
                      .kind = kinds.emplace(kind, kinds.size()).first->second,
                      .position = i});
  }
  return ranked;
}

// The end of the batch that starts at `begin`. A gang would wait as a whole, so such VMs go alone.
size_t FindBatchEnd(const PhasePlan& phase, const std::vector<RankedVm>& vms, size_t begin) {
  constexpr size_t kEncodingBytes = 96;  // about what the server's encoding adds to a VM
  const bool is_plain =
      std::holds_alternative<v1::PlaceVmsRequest>(phase.FirstRequest(vms[begin].position));
  const size_t limit = std::min(
      vms.size(), begin + (is_plain ? scheduler::kMaxBatchVms : scheduler::kMaxSubmittedVms));
  size_t bytes = 0;
  size_t end = begin;
  for (; end < limit && vms[end].kind == vms[begin].kind; ++end) {
    inventory::Request creation = phase.FirstRequest(vms[end].position);
    if (MayWait(creation)) break;
    bytes += NewVmOf(std::move(creation)).ByteSizeLong() + kEncodingBytes;
    if (bytes > (is_plain ? kMaxPlacementBytes : kMaxGangBytes)) break;
  }
  return std::max(end, begin + 1);
}

}  // namespace

v1::NewVm NewVmOf(inventory::Request creation) {
  return VisitCreation(creation, [](auto& request) { return std::move(*request.mutable_vms(0)); });
}

bool MayWait(const inventory::Request& creation) {
  return VisitCreation(creation, [](const auto& request) {
    if constexpr (requires { request.wait(); }) return request.wait();
    return false;
  });
}

v1::ExplainVmRequest QueryFor(const std::string& tenant, const v1::NewVm& vm) {
  v1::ExplainVmRequest query;
  query.set_tenant(tenant);
  *query.mutable_vm()->mutable_resources() = vm.resources();
  v1::VmNeeds& needs = *query.mutable_vm()->mutable_needs() = vm.needs();
  needs.clear_groups();
  needs.clear_preferred();
  needs.clear_lifetime_s();
  needs.clear_policy();
  return query;
}

std::vector<VmWave> PlanWaves(const ApplyPlan& plan,
                              absl::FunctionRef<uint32_t(const v1::ExplainVmRequest&)> count_nodes,
                              absl::FunctionRef<bool()> fits_in_file_order) {
  const PhasePlan& phase = plan.phases[kNewVms];
  if (phase.details.size() == 1) return {VmWave(1, VmBatch(1, 0))};
  std::vector<RankedVm> vms = RankVms(plan, CountFeasibleNodes(phase, count_nodes));
  if (!std::is_sorted(vms.begin(), vms.end()) && !fits_in_file_order())
    std::sort(vms.begin(), vms.end());
  std::vector<VmWave> waves;
  for (size_t next = 0, wave_begin = 0; next < vms.size();) {
    const size_t end = FindBatchEnd(phase, vms, next);
    if (waves.empty() || vms[wave_begin].rank != vms[end - 1].rank) {
      waves.emplace_back();
      wave_begin = next;
    }
    for (VmBatch& batch = waves.back().emplace_back(); next < end; ++next)
      batch.push_back(vms[next].position);
  }
  return waves;
}

inventory::Request Combine(const PhasePlan& phase, const VmBatch& batch) {
  return VisitCreation(phase.FirstRequest(batch[0]), [&](auto request) -> inventory::Request {
    request.clear_vms();
    for (const size_t vm : batch) *request.add_vms() = NewVmOf(phase.FirstRequest(vm));
    return request;
  });
}

}  // namespace blixard::rpc::manifest
