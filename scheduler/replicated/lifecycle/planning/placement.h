// The one way to place new VMs, for CreateVm, PlaceVms, SubmitVms and the pending queue.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_PLACEMENT_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_PLACEMENT_H_

#include <cstddef>
#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/planners/batch.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/lifecycle/planning/reservation_loan.h"

namespace blixard::scheduler::lifecycle {

// Builds the placement requests of one tenant's new VMs, which are valid as long as this object.
class NewVmResolver {
 public:
  // `submission` is null for CreateVm and PlaceVms. It and `tenant` must outlive this object.
  NewVmResolver(const Editor& editor, absl::string_view tenant,
                const stored::Submission* submission, const PlacementPurpose& purpose)
      : editor_(editor), tenant_(tenant), submission_(submission), requests_(editor, purpose) {}

  // Looks up the names of one VM. `spec` receives what the claim in `resolved` points to.
  // Errors: kNotFound for its node, kNoGroup, kNoPool, kInvalid for bad constraints, and the
  // ledger's limits.
  Result Resolve(Transaction& transaction, const NewVm& vm, std::optional<DecodedVm>& spec,
                 VmToPlace& resolved);
  RequestBuilder& requests() { return requests_; }

 private:
  const Editor& editor_;
  const absl::string_view tenant_;
  const stored::Submission* const submission_;
  RequestBuilder requests_;
};

// A subclass supplies the VMs and takes the results. This class builds their requests and lends
// them the tenant's reservations. Without reservations, it allocates only as RequestBuilder does.
class VmBatch : private Batch {
 public:
  // As NewVmResolver. VMs that fit only capacity on offer to earlier work are deferred.
  VmBatch(Editor& editor, absl::string_view tenant, const stored::Submission* submission,
          const PlacementPurpose& purpose);

  // Books the VMs that fit, or none if those are fewer than `size.at_least`. Call it once.
  BatchEnd Place(const BatchSize& size);
  // Whether Place has returned kDeferred, and no refusal, because the entry's time was up.
  bool ran_out_of_time() const { return ran_out_of_time_; }

 protected:
  // Returns nullopt if the subclass itself has rejected the next VM.
  virtual std::optional<NewVm> Read() = 0;
  // As Batch::Restart.
  virtual bool Rewind() = 0;
  // One of these follows each Read that returned a VM.
  virtual void OnInvalid(Result why) = 0;
  virtual void OnRefused(const VmToPlace& vm, const Decision& decision) = 0;
  virtual void OnPlaced(Transaction& transaction, const KnownVm& placed) = 0;  // it has no ID

  const NewVm& current() const { return vm_; }  // in OnPlaced, with the storage pool that it joins
  bool has_deferred() const { return has_deferred_; }

  Editor& editor_;

 private:
  std::optional<VmToPlace> Next(Transaction& transaction) final;
  void OnDecision(Transaction& transaction, const VmToPlace& vm, const Decision& decision) final;
  bool Restart() final;
  bool IsCancelled() const final { return editor_.context().is_cancelled(); }

  bool FitsWithheldCapacity(const VmToPlace& vm);
  void DisplaceHolds(VmToPlace& vm);

  NewVmResolver resolver_;
  ReservationLoan loan_;
  size_t position_ = 0;
  bool has_deferred_ = false;
  bool ran_out_of_time_ = false;
  bool is_single_ = false;
  NewVm vm_;
  std::optional<DecodedVm> spec_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_PLACEMENT_H_
