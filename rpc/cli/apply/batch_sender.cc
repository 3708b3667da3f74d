#include "rpc/cli/apply/batch_sender.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <string>
#include <utility>
#include <variant>

#include "rpc/client/operations_client.h"
#include "rpc/inventory/executor.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

using BatchResults = absl::StatusOr<std::vector<absl::Status>>;

absl::Status DoesNotFitError(const std::string& why) {
  return absl::ResourceExhaustedError("the VM does not fit: " + why);
}

// For the response of PlaceVms or TryVms, which explains only its first refusal in full.
std::vector<absl::Status> ToBatchResults(const auto& response, const auto& vms) {
  std::vector<absl::Status> results;
  bool is_first = response.has_no_fit();
  for (const auto& vm : vms) {
    absl::Status& result = results.emplace_back();
    switch (vm.outcome()) {
      case v1::VM_OUTCOME_PLACED:
        break;
      case v1::VM_OUTCOME_NOT_PLACED:
        result = DoesNotFitError(std::exchange(is_first, false) ? DescribeNoFit(response.no_fit())
                                                                : Words(vm.reason()));
        break;
      case v1::VM_OUTCOME_ALREADY_EXISTS:
        result = absl::AlreadyExistsError(Words(vm.outcome()));
        break;
      case v1::VM_OUTCOME_ASK_AGAIN:
        result = absl::AbortedError(Words(vm.outcome()));
        break;
      case v1::VM_OUTCOME_PLUGIN_FAILED:
        result = absl::FailedPreconditionError(response.plugin_error());
        break;
      case v1::VM_OUTCOME_OVER_QUOTA:
        result = absl::FailedPreconditionError(Words(vm.outcome()) + "; see blixardctl tenant get");
        break;
      default:
        result = absl::FailedPreconditionError(Words(vm.outcome()));
    }
  }
  return results;
}

BatchResults PlaceBatchOnce(const BatchSender& sender, const v1::PlaceVmsRequest& request) {
  if (!sender.dry_run) {
    const auto placed = sender.client.Ask(request);
    return placed.ok() ? BatchResults(ToBatchResults(*placed, placed->results())) : placed.status();
  }
  v1::TryVmsRequest query;
  *query.mutable_batch() = request;
  const auto tried = sender.client.Ask(std::move(query));
  return tried.ok() ? BatchResults(ToBatchResults(*tried, tried->vms())) : tried.status();
}

// Only for a gang does the scheduler search for another arrangement, so that is tried first.
BatchResults PlaceWholeOrPart(const BatchSender& sender, v1::PlaceVmsRequest request) {
  if (request.vms_size() > 1) {
    request.set_at_least(request.vms_size());
    BatchResults whole = PlaceBatchOnce(sender, request);
    if (!whole.ok() || std::ranges::all_of(*whole, &absl::Status::ok)) return whole;
    request.clear_at_least();
  }
  return PlaceBatchOnce(sender, request);
}

BatchResults SubmitWholeBatch(const BatchSender& sender, auto request) {
  request.set_dry_run(sender.dry_run);
  const auto response = OperationsClient(sender.client).Ask(request);
  if (!response.ok()) return response.status();
  if (response->has_no_fit()) return DoesNotFitError(response->no_fit());
  return std::vector<absl::Status>(request.vms_size());
}

class NewVmCreator {
 public:
  NewVmCreator(const manifest::PhasePlan& phase, PlacementClient& client)
      : phase_(phase), sender_{.client = client}, results_(phase.details.size()) {}

  // `calls` is the number of batches in all waves.
  void Run(manifest::VmWave wave, size_t calls) {
    while (!wave.empty()) {
      inventory::RunCalls(wave.size(), std::max(calls, wave.size()),
                          [&](size_t i) { Create(wave[i]); });
      wave = std::exchange(retries_, {});
    }
  }

  std::vector<absl::Status> TakeResults() { return std::move(results_); }

 private:
  // Every retry is smaller than its batch, so they end.
  void Create(const manifest::VmBatch& batch) {
    const BatchResults results = is_unreachable_ ? inventory::NotSentError()
                                                 : sender_.Send(manifest::Combine(phase_, batch));
    if (inventory::IsUnreachable(results.status())) is_unreachable_ = true;
    manifest::VmBatch undecided;
    for (size_t i = 0; i < batch.size(); ++i) {
      results_[batch[i]] = results.ok() ? results->at(i) : results.status();
      if (!results.ok() || absl::IsAborted(results_[batch[i]])) undecided.push_back(batch[i]);
    }
    if (undecided.empty() || batch.size() == 1 || is_unreachable_) return;
    const std::lock_guard lock(mutex_);
    if (undecided.size() < batch.size()) return retries_.push_back(std::move(undecided));
    for (const size_t vm : undecided) retries_.emplace_back(1, vm);
  }

  const manifest::PhasePlan& phase_;
  const BatchSender sender_;
  std::vector<absl::Status> results_;  // each written by one worker
  std::atomic<bool> is_unreachable_ = false;
  std::mutex mutex_;
  manifest::VmWave retries_;  // guarded by mutex_
};

}  // namespace

std::vector<manifest::VmWave> OrderNewVms(const manifest::ApplyPlan& plan,
                                          PlacementClient& client) {
  bool is_unreachable = false;
  // An error only spoils the order. The creation reports it.
  const auto count_nodes = [&](const v1::ExplainVmRequest& query) -> uint32_t {
    if (is_unreachable) return 0;
    const auto response = client.Ask(query);
    is_unreachable = inventory::IsUnreachable(response.status());
    return response.ok() ? response->suitable() : 0;
  };
  return manifest::PlanWaves(plan, count_nodes, [&] {
    return !is_unreachable && FitsInFileOrder(plan.phases[manifest::kNewVms], client);
  });
}

BatchResults BatchSender::Send(const inventory::Request& request) const {
  if (const auto* vms = std::get_if<v1::SubmitVmsRequest>(&request))
    return SubmitWholeBatch(*this, *vms);
  if (const auto* guests = std::get_if<v1::SubmitGuestsRequest>(&request))
    return SubmitWholeBatch(*this, *guests);
  return PlaceWholeOrPart(*this, std::get<v1::PlaceVmsRequest>(request));
}

std::vector<absl::Status> CreateNewVms(const manifest::ApplyPlan& plan, PlacementClient& client,
                                       const std::function<void()>& on_progress) {
  const std::vector<manifest::VmWave> waves = OrderNewVms(plan, client);
  size_t calls = 0;
  for (const manifest::VmWave& wave : waves) calls += wave.size();
  NewVmCreator creator(plan.phases[manifest::kNewVms], client);
  for (const manifest::VmWave& wave : waves) {
    creator.Run(wave, calls);
    for (const manifest::VmBatch& batch : wave)
      std::ranges::for_each(batch, [&](size_t) { on_progress(); });
  }
  return creator.TakeResults();
}

}  // namespace blixard::rpc
