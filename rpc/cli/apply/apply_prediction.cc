// Predicts which changes of a manifest the cluster would refuse, with the server's dry runs.
#include <algorithm>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "rpc/cli/apply/apply_phases.h"
#include "rpc/cli/apply/batch_sender.h"
#include "rpc/cli/ask.h"
#include "rpc/client/operations_client.h"
#include "rpc/inventory/executor.h"
#include "rpc/wording/placement_words.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::rpc {
namespace {

class RefusalPredictor {
 public:
  RefusalPredictor(manifest::ApplyPlan& plan, PlacementClient& client)
      : plan_(plan),
        updates_(plan.phases[manifest::kVmUpdates]),
        new_vms_(plan.phases[manifest::kNewVms]),
        client_(client) {}

  absl::Status Run() && {
    PredictPools();
    PredictNewVms();
    for (const manifest::VmGrowth& growth : plan_.growths) PredictGrowth(growth);
    for (size_t i = 0; i < updates_.details.size(); ++i) {
      // Of the other changes, only a tenant's limits matter to a VM's options.
      const auto limits = plan_.enablers.find(updates_.details[i].tenant());
      TryWrites(updates_, i, limits == plan_.enablers.end() ? "" : AlsoChanges(limits->second));
    }
    return error_;
  }

 private:
  using PhasePlan = manifest::PhasePlan;
  using VmBatch = manifest::VmBatch;

  static constexpr size_t kMaxDryRuns = 500;
  static constexpr char kTooMany[] = "the manifest needs more than 500 dry runs";

  static std::string AlsoChanges(const std::string& subject) {
    return "the manifest also creates or changes " + subject;
  }

  // Why a dry run says nothing about `vm`, or empty.
  std::string FindEnabler(const manifest::Detail& vm) const {
    auto found = plan_.enablers.find("");
    if (found == plan_.enablers.end()) found = plan_.enablers.find(vm.tenant());
    return found == plan_.enablers.end() ? "" : AlsoChanges(found->second);
  }

  bool SpendDryRun() { return error_.ok() && dry_runs_++ < kMaxDryRuns; }

  void Record(PhasePlan& phase, size_t change, const absl::Status& result) {
    if (inventory::IsUnreachable(result) || absl::IsUnauthenticated(result)) {
      error_.Update(result);
    } else if (absl::IsPermissionDenied(result) && !plan_.is_tenant_role) {
      phase.doubts.emplace(change, "their dry run needs a role that may write");
    } else if (absl::IsAborted(result)) {
      phase.doubts.emplace(change, "their dry run met a concurrent change or its search limit");
    } else if (!result.ok()) {
      phase.refusals.emplace(change, result);
    }
  }

  // Tries those requests of a change that have a dry run, unless there is an `obstacle`.
  void TryWrites(PhasePlan& phase, size_t change, const std::string& obstacle) {
    const auto send = [&](auto& request) {
      if constexpr (requires { request.dry_run(); }) {
        request.set_dry_run(true);
        if (obstacle.empty() && SpendDryRun())
          return Record(phase, change, OperationsClient(client_).Ask(request).status());
        phase.doubts.emplace(change, obstacle.empty() ? kTooMany : obstacle);
      }
    };
    for (inventory::Request& request : phase.requests[change].Unpack()) std::visit(send, request);
  }

  // A node may have only one default storage pool.
  void PredictPools() {
    PhasePlan& pools = plan_.phases[manifest::kPools];
    const bool is_alone = pools.details.size() == 1 &&
                          !std::ranges::contains(plan_.phases[manifest::kDefinitions].details,
                                                 std::string("node"), &manifest::Detail::kind);
    for (size_t i = 0; i < pools.details.size(); ++i) {
      const bool is_default = std::get<v1::SetPoolRequest>(pools.FirstRequest(i)).default_storage();
      TryWrites(pools, i, is_alone || !is_default ? "" : AlsoChanges("nodes or other pools"));
    }
  }

  // Whether the VM of `query` would get `node`. A tenant learns only whether it would get any.
  // kUnknown: a named filter refuses it, and a resize ignores some, such as the measured memory.
  absl::Status ExplainOnNode(v1::ExplainVmRequest query, const std::string& node) {
    query.set_page_size(10'000);
    do {
      const auto response = client_.Ask(query);
      if (!response.ok()) return response.status();
      if (!response->over_quota().empty())
        return absl::FailedPreconditionError(response->over_quota());
      const auto own = std::ranges::find(response->nodes(), node, &v1::NodeVerdict::node_name);
      const bool is_filtered =
          own != response->nodes().end()
              ? own->reason() == v1::REASON_FILTER
              : response->suitable() == 0 &&
                    std::ranges::contains(response->others().filters(), v1::REASON_FILTER,
                                          &v1::NodesByFilter::reason);
      if (is_filtered) return absl::UnknownError("a filter refuses new VMs of their size");
      if (own != response->nodes().end() && own->reason() != v1::REASON_NONE)
        return absl::ResourceExhaustedError("the VM does not fit: " +
                                            Words(own->reason(), own->filter()));
      if (response->suitable() == 0)
        return absl::ResourceExhaustedError("the VM does not fit: " +
                                            DescribeNoFit(response->others()));
      query.set_page_token(response->next_page_token());
    } while (query.page_token() != 0);
    return absl::OkStatus();
  }

  // True also if that cannot be read.
  bool MayHaveReservation(const std::string& tenant) {
    v1::ListOperationsRequest request;
    request.set_tenant(tenant);
    request.set_kind(v1::Operation::RESERVE);
    OperationsClient operations(client_);
    const auto all = AskForAll(operations, request);
    return !all.ok() || !all->operations().empty();
  }

  void PredictGrowth(const manifest::VmGrowth& growth) {
    const auto doubt = [&](const std::string& reason) {
      updates_.doubts.emplace(growth.change, reason);
    };
    if (const std::string enabler = FindEnabler(updates_.details[growth.change]); !enabler.empty())
      return doubt(enabler);
    if (!SpendDryRun()) return doubt(kTooMany);
    const absl::Status grown = ExplainOnNode(growth.query, growth.node);
    if (grown.ok()) {
      if (plan_.is_tenant_role) doubt("the role tenant cannot see their nodes");
      if (plan_.growths.size() > 1) doubt("each was tried without the other VMs that grow");
      // The query lets the VM use its tenant's reserved slots, as a new one could.
      if (!updates_.doubts.contains(growth.change) && MayHaveReservation(growth.query.tenant()))
        doubt("their tenant has a reservation, into which no VM can grow");
      return;
    }
    if (absl::IsUnknown(grown)) return doubt(std::string(grown.message()));
    // A resize ignores a cordon, and an excess of an amount that does not grow.
    v1::ExplainVmRequest present = growth.query;
    present.mutable_vm()->clear_resources();
    if (!inventory::IsUnreachable(grown) && !ExplainOnNode(present, growth.node).ok())
      return doubt("their nodes or quotas would not admit them today");
    Record(updates_, growth.change, grown);
  }

  // The cluster lacks their new rules. A VM that is refused without them is refused with them too.
  void LeaveChangedGroups(size_t vm) {
    if (plan_.changed_groups.empty()) return;
    const auto leave = [&](auto& request) {
      if constexpr (requires { request.like(); }) {
        if (!request.vms(0).has_needs()) return;
        auto& groups = *request.mutable_vms(0)->mutable_needs()->mutable_groups();
        for (int i = groups.size() - 1; i >= 0; --i) {
          if (!plan_.changed_groups.contains(groups[i])) continue;
          new_vms_.doubts.emplace(vm, AlsoChanges("their groups"));
          groups.DeleteSubrange(i, 1);
        }
      }
    };
    std::vector<inventory::Request> requests = new_vms_.requests[vm].Unpack();
    std::visit(leave, requests[0]);
    new_vms_.requests[vm] = manifest::PackedRequests(requests);
  }

  void DoubtAll(const VmBatch& vms, const std::string& reason) {
    for (const size_t vm : vms) new_vms_.doubts.emplace(vm, reason);
  }

  // Returns false if the batch was refused as a whole, so that apply would send its VMs singly.
  bool TryBatch(const VmBatch& batch) {
    const std::string enabler = FindEnabler(new_vms_.details[batch[0]]);
    if (!enabler.empty() || !SpendDryRun()) {
      DoubtAll(batch, enabler.empty() ? kTooMany : enabler);
      ++placing_requests_;
      return true;
    }
    const auto results =
        BatchSender{client_, /*dry_run=*/true}.Send(manifest::Combine(new_vms_, batch));
    if (!results.ok() && batch.size() > 1 && !absl::IsPermissionDenied(results.status()) &&
        !inventory::IsUnreachable(results.status()))
      return false;
    const size_t refused = new_vms_.refusals.size();
    for (size_t i = 0; i < batch.size(); ++i)
      Record(new_vms_, batch[i], results.ok() ? results->at(i) : results.status());
    if (new_vms_.refusals.size() - refused < batch.size()) ++placing_requests_;
    return true;
  }

  // Finds the VMs of one tenant that fit in their own batch, but not with the others.
  void TryTogether(const std::string& tenant, VmBatch vms) {
    std::erase_if(vms, [&](size_t vm) {
      return new_vms_.refusals.contains(vm) || manifest::MayWait(new_vms_.FirstRequest(vm));
    });
    vms.resize(std::min(vms.size(), scheduler::kMaxBatchVms));
    if (vms.empty() || !error_.ok() || !FindEnabler(new_vms_.details[vms[0]]).empty()) return;
    v1::PlaceVmsRequest request;
    request.set_tenant(tenant);
    for (const size_t vm : vms) *request.add_vms() = manifest::NewVmOf(new_vms_.FirstRequest(vm));
    const auto results = BatchSender{client_, /*dry_run=*/true}.Send(request);
    // Apply does not send this request, so its refusal as a whole predicts nothing.
    if (inventory::IsUnreachable(results.status())) error_ = results.status();
    for (size_t i = 0; results.ok() && i < vms.size(); ++i)
      Record(new_vms_, vms[i], results->at(i));
  }

  void PredictNewVms() {
    std::map<std::string, VmBatch> by_tenant;
    for (const manifest::VmWave& wave : OrderNewVms(plan_, client_)) {
      for (const VmBatch& batch : wave) {
        for (const size_t vm : batch) {
          LeaveChangedGroups(vm);
          by_tenant[new_vms_.details[vm].tenant()].push_back(vm);
        }
        if (TryBatch(batch)) continue;
        for (const size_t vm : batch) TryBatch({vm});
      }
    }
    for (const auto& [tenant, vms] : by_tenant) {
      if (placing_requests_ > 1)
        DoubtAll(vms, "one dry run takes at most 1,000 VMs, of one tenant and with equal options");
      if (!new_vms_.doubts.empty()) TryTogether(tenant, vms);
      if (!plan_.growths.empty()) DoubtAll(vms, "the manifest also makes VMs grow");
    }
  }

  manifest::ApplyPlan& plan_;
  PhasePlan& updates_;
  PhasePlan& new_vms_;
  PlacementClient& client_;
  size_t dry_runs_ = 0;
  size_t placing_requests_ = 0;  // of which none has seen the VMs of another
  absl::Status error_;
};

}  // namespace

absl::Status PredictRefusals(manifest::ApplyPlan& plan, PlacementClient& client) {
  return RefusalPredictor(plan, client).Run();
}

}  // namespace blixard::rpc
