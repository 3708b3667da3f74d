#include "rpc/operations/load_calls.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "rpc/operations/plans.h"
#include "rpc/service/specs.h"
#include "rpc/status/valid_text.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/editor/views.h"

namespace blixard::rpc {
namespace {

using scheduler::ClusterState;
using scheduler::Fleet;
using scheduler::LoadClock;
using scheduler::NodeId;

constexpr int kMaxReportedVms = 10'000;
// These bound how long a call holds the state's lock at a time.
constexpr int kVmsPerLock = 256;
constexpr int kLoadRowsPerPage = 1000;
constexpr size_t kMaxVisitedVms = 20'000;

LoadClock ClockOf(const ClusterState& state) {
  return {state.lifecycle().settings(), std::chrono::steady_clock::now()};
}

absl::Status NodeNotFound(absl::string_view name) {
  return absl::NotFoundError(
      absl::StrCat("node \"", name.substr(0, scheduler::kMaxNameBytes), "\" not found"));
}

struct SampledVm {
  scheduler::VmId id = scheduler::kNoVm;  // none: its samples are ignored
  scheduler::Resources size{};
};

SampledVm ToSampled(const ClusterState& state, const scheduler::VmPlacement& vm) {
  return {vm.id, scheduler::RunningSize(state, vm)};
}

absl::StatusOr<SampledVm> FindOwnersVm(const ClusterState& state, const v1::LoadSamples& samples) {
  absl::Status valid = scheduler::ValidateName({.field = "name", .value = samples.name()});
  if (!samples.tenant().empty())
    valid.Update(scheduler::ValidateName({.field = "tenant", .value = samples.tenant()}));
  if (!valid.ok()) return valid;
  const auto vm = state.FindVm({scheduler::TenantKey(samples.tenant()), samples.name()});
  if (!vm) return absl::NotFoundError("VM not found");
  if (scheduler::HasAgent(state.lifecycle().node(vm->node)))
    return absl::FailedPreconditionError("its node has an agent, which reports its load");
  return ToSampled(state, *vm);
}

absl::Status CheckVmCount(int vms) {
  if (vms <= kMaxReportedVms) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("vms: want at most ", kMaxReportedVms, ", got ", vms));
}

// `vms` is parallel to those of the request. Reporters are spread over the interval by `phase`.
template <class Request>
void RecordSamples(const LoadClock& clock, const Request& request,
                   absl::Span<const absl::StatusOr<SampledVm>> vms, size_t phase,
                   scheduler::LoadStore& loads, v1::ReportLoadResponse& response) {
  response.set_interval_seconds(clock.seconds);
  response.set_next_report_ms(
      static_cast<uint32_t>(clock.Until(1100 + static_cast<int64_t>(phase % 600)).count()));
  if (request.interval_seconds() != 0 && request.interval_seconds() != clock.seconds) return;
  for (int i = 0; i < request.vms_size(); ++i) {
    const v1::LoadSamples& samples = request.vms(i);
    absl::Status status = vms[i].status();
    if (status.ok() && vms[i]->id != scheduler::kNoVm) {
      status =
          loads.Record(clock, vms[i]->id, vms[i]->size,
                       {.cpu_milli = samples.cpu_milli(),
                        .memory_mib = samples.has_memory_mib() ? std::optional(samples.memory_mib())
                                                               : std::nullopt});
    }
    if (status.ok()) continue;
    v1::ReportLoadResponse::Refusal& refusal = *response.add_refusals();
    refusal.set_position(i);
    refusal.set_message(ValidText(status.message().substr(0, scheduler::kMaxStatusMessageBytes)));
  }
}

void AddVmLoad(const ClusterState& state, const scheduler::LoadStore& loads,
               const scheduler::Vm& vm, v1::ListVmLoadsResponse& response) {
  v1::VmLoad& added = *response.add_vms() = DescribeVmLoad(state, loads, vm.placement.id);
  state.texts().Read(vm.texts.tenant, *added.mutable_tenant());
  added.set_name(std::string(vm.name.view()));
  added.set_node(std::string(state.ledger().fleet().name(vm.placement.node)));
  ToMessage(vm.placement.resources, added.mutable_booked());
}

v1::MeasuredLoad DescribeLoad(const scheduler::LoadSum& sum) {
  v1::MeasuredLoad load;
  const bool is_idle = sum.measured_vms + sum.unmeasured_vms == 0;
  if (is_idle || sum.measured_vms > 0) load.set_cpu_milli(sum.cpu_milli);
  if (is_idle || sum.vms_with_memory > 0) load.set_memory_mib(sum.memory_mib);
  load.set_unmeasured_vms(sum.unmeasured_vms);
  return load;
}

}  // namespace

absl::Status RecordLoad(const scheduler::PlacementStateMachine& machine,
                        scheduler::LoadStore& loads, const v1::ReportLoadRequest& request,
                        v1::ReportLoadResponse& response) {
  if (absl::Status valid = CheckVmCount(request.vms_size()); !valid.ok()) return valid;
  std::vector<absl::StatusOr<SampledVm>> vms;
  const auto find_some = [&](const ClusterState& state, raft::LogIndex /*applied*/) {
    for (int i = 0; i < kVmsPerLock && std::ssize(vms) < request.vms_size(); ++i)
      vms.push_back(FindOwnersVm(state, request.vms(static_cast<int>(vms.size()))));
    return ClockOf(state);
  };
  LoadClock clock = machine.Read(find_some);
  while (std::ssize(vms) < request.vms_size()) clock = machine.Read(find_some);
  RecordSamples(clock, request, vms, 0, loads, response);
  return absl::OkStatus();
}

absl::Status RecordLoad(const scheduler::PlacementStateMachine& machine,
                        scheduler::LoadStore& loads, const v1::ReportGuestLoadRequest& request,
                        v1::ReportLoadResponse& response) {
  if (absl::Status valid = CheckVmCount(request.vms_size()); !valid.ok()) return valid;
  absl::flat_hash_map<uint64_t, SampledVm> own;
  const auto clock = machine.Read([&](const ClusterState& state,
                                      raft::LogIndex /*applied*/) -> absl::StatusOr<LoadClock> {
    const NodeId node = state.ledger().fleet().Find(request.node());
    if (node == scheduler::kNoNode) return NodeNotFound(request.node());
    if (absl::Status current =
            scheduler::lifecycle::CheckIncarnation(state.lifecycle(), node, request.incarnation());
        !current.ok())
      return current;
    for (const uint32_t slot : state.vms().SlotsOn(node)) {
      const scheduler::VmPlacement& vm = state.vms().at(slot).placement;
      own[static_cast<uint64_t>(vm.id)] = ToSampled(state, vm);
    }
    return ClockOf(state);
  });
  if (!clock.ok()) return clock.status();
  std::vector<absl::StatusOr<SampledVm>> vms;
  for (const v1::LoadSamples& samples : request.vms()) vms.emplace_back(own[samples.vm_id()]);
  RecordSamples(*clock, request, vms, scheduler::HashName(request.node()), loads, response);
  return absl::OkStatus();
}

v1::NodeLoad DescribeNodeLoad(const ClusterState& state, const scheduler::LoadStore& loads,
                              NodeId node) {
  const Fleet& fleet = state.ledger().fleet();
  const scheduler::LoadSum sum = loads.Sum(ClockOf(state), state, node);
  v1::NodeLoad load;
  load.set_name(std::string(fleet.name(node)));
  load.mutable_physical()->set_vcpu_milli(fleet.physical(Fleet::RowOf(node), 0));
  load.mutable_physical()->set_memory_mib(fleet.physical(Fleet::RowOf(node), 1));
  ToMessage(fleet.view(node).used, load.mutable_booked());
  *load.mutable_load() = DescribeLoad(sum);
  load.set_above_threshold(scheduler::IsAboveThreshold(state, node, sum));
  return load;
}

v1::VmLoad DescribeVmLoad(const ClusterState& state, const scheduler::LoadStore& loads,
                          scheduler::VmId vm) {
  const LoadClock clock = ClockOf(state);
  v1::VmLoad load;
  const std::optional<scheduler::LoadHistory> history =
      scheduler::CausesLoad(state, vm) ? loads.Find(clock, vm) : std::nullopt;
  if (!history) return load;
  load.set_samples(history->CountSamples(clock.interval()));
  const std::optional<scheduler::LoadSample> latest = history->FindLatest(clock.interval());
  if (!latest) return load;
  load.set_cpu_milli(latest->cpu_milli);
  const auto peak = static_cast<uint32_t>(
      std::lround(1000 * std::ranges::max(history->Replay(clock.interval()))));
  load.set_peak_cpu_milli(std::max(peak, latest->cpu_milli));
  if (latest->memory_mib) load.set_memory_mib(*latest->memory_mib);
  return load;
}

absl::Status ReadLoad(const ClusterState& state, const scheduler::Balancer& balancer,
                      const v1::ListNodeLoadsRequest& request,
                      v1::ListNodeLoadsResponse& response) {
  const Fleet& fleet = state.ledger().fleet();
  size_t vms = 0;
  for (uint64_t row = request.page_token(); row < fleet.rows(); ++row) {
    if (response.nodes_size() == kLoadRowsPerPage || vms >= kMaxVisitedVms / 4) {
      response.set_next_page_token(row);
      break;
    }
    if (!fleet.room(row).is_node()) continue;
    *response.add_nodes() = DescribeNodeLoad(state, balancer.loads(), Fleet::IdOfRow(row));
    vms += fleet.room(row).vms;
  }
  return absl::OkStatus();
}

absl::Status ReadLoad(const ClusterState& state, const scheduler::Balancer& balancer,
                      const v1::ListVmLoadsRequest& request, v1::ListVmLoadsResponse& response) {
  using scheduler::VmTable;
  const NodeId node = state.ledger().fleet().Find(request.node());
  if (!request.node().empty() && node == scheduler::kNoNode) return NodeNotFound(request.node());
  const auto tenant = state.texts().Find(scheduler::TenantKey(request.tenant()));
  size_t visited = 0;
  const auto first =
      static_cast<uint32_t>(std::min<uint64_t>(request.page_token(), VmTable::kNoSlot));
  for (uint32_t slot = state.vms().NextTaken(first); slot != VmTable::kNoSlot;
       slot = state.vms().NextTaken(slot + 1)) {
    if (response.vms_size() == kLoadRowsPerPage || ++visited > kMaxVisitedVms) {
      response.set_next_page_token(slot);
      break;
    }
    const scheduler::Vm& vm = state.vms().at(slot);
    if ((!request.has_tenant() || vm.texts.tenant == tenant) &&
        (node == scheduler::kNoNode || vm.placement.node == node) &&
        scheduler::CausesLoad(state, vm.placement.id))
      AddVmLoad(state, balancer.loads(), vm, response);
  }
  return absl::OkStatus();
}

absl::Status ReadLoad(const ClusterState& state, const scheduler::Balancer& balancer,
                      const v1::GetBalancerRequest& /*request*/,
                      v1::GetBalancerResponse& response) {
  const scheduler::Balancer::Status status = balancer.status();
  response.set_mode(
      static_cast<v1::ClusterSettings::BalancerMode>(state.lifecycle().settings().balancer_mode()));
  if (status.last_round) {
    response.set_round_age_seconds((std::chrono::steady_clock::now() - *status.last_round) /
                                   std::chrono::seconds(1));
  }
  response.set_waiting_for(ValidText(status.waiting_for));
  if (status.plan != nullptr) *response.mutable_plan() = DescribePlan(*status.plan);
  if (status.physical_vcpu_milli > 0) *response.mutable_load() = DescribeLoad(status.load);
  response.set_nodes_above_threshold(status.nodes_above_threshold);
  return absl::OkStatus();
}

}  // namespace blixard::rpc
