// Scheduler::Recording and Scheduler::ApplyChanges.
#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/change_format.h"
#include "scheduler/core/change_journal.h"
#include "scheduler/core/change_scope.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/core/stored_values.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::scheduler {

using internal::ChangeJournal;
using internal::FeatureSource;
using internal::LocalState;
using internal::StoredChange;
using stored_values::Type;

namespace {

// One large recording must not keep its memory for good.
constexpr size_t kMaxKeptJournalBytes = size_t{4} << 20;

void ClearJournalPart(auto& part) {
  part.clear();
  if (part.capacity() * sizeof(part[0]) > kMaxKeptJournalBytes) part.shrink_to_fit();
}

void ClearJournal(ChangeJournal& journal) {
  ClearJournalPart(journal.entries);
  ClearJournalPart(journal.images);
  ClearJournalPart(journal.encoded);
}

// Returns null if the VM does not exist in this image.
const Scheduler::VmRecord* DecodeVmImage(internal::ObjectImage image, Scheduler::VmRecord& record,
                                         internal::SpareElements& spare) {
  if (image.value.empty()) return nullptr;
  auto features = std::move(record.options.cpu_features);  // decoding would destroy their strings
  CHECK_EQ(stored_values::Consume(image.value, record, &spare), absl::OkStatus());
  SplitCpuFeaturesInto(image.cpu_features, features);
  record.options.cpu_features = std::move(features);
  return &record;
}

}  // namespace

// Books one change, of the leader or of a rollback. The scheduler validates it like any input.
class Scheduler::Parts::ChangeApplier {
 public:
  // `undo` is null unless this is a rollback, which also restores the object's local state.
  ChangeApplier(Scheduler& scheduler, const StoredChange& change, const LocalState* undo)
      : scheduler_(scheduler), parts_(*scheduler.parts_), change_(change), undo_(undo) {}

  absl::Status Run() {
    if (change_.value.empty()) return Remove();
    switch (change_.type) {
      case Type::kSavedSettings:
        return DecodeAndPut(stored_values::SavedSettings{});
      case Type::kPool:
        return DecodeAndPut(PoolSpec{});
      case Type::kGroup:
        return DecodeAndPut(GroupSpec{});
      case Type::kQuota:
        return DecodeAndPut(QuotaSpec{});
      case Type::kSavedNode:
        return DecodeAndPut(stored_values::SavedNode{});
      case Type::kRecord:
        return DecodeAndPut(parts_.changes.to_book);
      default:
        return UnknownTypeError();
    }
  }

 private:
  absl::Status UnknownTypeError() const {
    return absl::InvalidArgumentError(
        absl::StrCat("no such change of an object of type ", static_cast<int>(change_.type)));
  }

  absl::Status Remove() {
    switch (change_.type) {
      case Type::kPool:
        return scheduler_.RemovePool(change_.name);
      case Type::kGroup:
        return scheduler_.RemoveGroup(change_.name);
      case Type::kQuota:
        return scheduler_.SetQuota(change_.name, {});
      case Type::kSavedNode:
        return scheduler_.RemoveNode(parts_.fleet().Find(change_.name));
      case Type::kRecord: {
        const absl::StatusOr<PlacedVm> vm = FindVm();
        return vm.ok() ? scheduler_.TryRemove(*vm) : vm.status();
      }
      default:
        return UnknownTypeError();
    }
  }

  absl::Status DecodeAndPut(auto&& value) {
    absl::string_view in = change_.value;
    const absl::Status read = stored_values::Consume(in, value, &parts_.changes.spare);
    return read.ok() ? Put(value) : read;
  }

  absl::Status Put(const stored_values::SavedSettings& settings) {
    return scheduler_.SetFailoverReserve(settings.failover_reserve_percent);
  }
  absl::Status Put(const PoolSpec& pool) { return scheduler_.SetPool(pool); }
  absl::Status Put(const QuotaSpec& quota) {
    return scheduler_.SetQuota(quota.tenant, quota.quota);
  }

  absl::Status Put(const GroupSpec& group) {
    if (change_.existed) return scheduler_.SetGroupRules(group.name, group.rules);
    if (undo_ == nullptr) return scheduler_.DefineGroup(group.name, group.rules);
    parts_.ledger->RestoreGroup(group.name, group.rules);
    return absl::OkStatus();
  }

  absl::Status Put(const stored_values::SavedNode& node) {
    const ChangeScope scope(parts_, {Type::kSavedNode, node.spec.name});
    Ledger& ledger = *parts_.ledger;
    // UpdateNode would refuse to take back a resource that it has added.
    absl::Status status = change_.existed    ? ledger.ReconfigureNode(node.spec)
                          : undo_ != nullptr ? ledger.RestoreNode(node.spec, undo_->node)
                                             : ledger.AddNode(node.spec).status();
    if (!status.ok()) return status;
    const NodeId id = ledger.fleet().Find(node.spec.name);
    ledger.SetUnavailable(id, node.is_unavailable);
    if (change_.feature_source == FeatureSource::kUnchanged) return absl::OkStatus();
    return scheduler_.SetCpuFeatures(id, SplitCpuFeatures(change_.cpu_features));
  }

  absl::Status Put(const VmRecord& record) {
    if (change_.existed) {
      const absl::StatusOr<PlacedVm> old = FindVm();
      return old.ok() ? Replace(*old, record) : old.status();
    }
    const ChangeScope scope(parts_);
    const absl::StatusOr<PooledName> features = FindFeatures(record, {});
    if (!features.ok()) return features.status();
    if (undo_ != nullptr) return BookAgain(record, *features, *undo_);
    return parts_.Book(record, *features, nullptr).status();
  }

  absl::Status Replace(const PlacedVm& old, const VmRecord& record) {
    const absl::StatusOr<PooledName> features =
        FindFeatures(record, parts_.cpu_features.Share(old.slot));
    if (!features.ok()) return features.status();
    LocalState local = undo_ != nullptr ? *undo_ : parts_.ReadLocalState({.slot = old.slot});
    if (undo_ == nullptr && record.request.node != parts_.fleet().name(old.node())) {
      // As ConfirmMove does, so that the next leader lets the VM rest too.
      local.previous_node = old.node();
      local.moved_in = parts_.latest_interval;
    }
    const ChangeScope scope(parts_, {.slot = old.slot});
    if (const LoadHistory* latest = parts_.FindLoad(old.slot)) local.load = *latest;
    scheduler_.Remove(old);
    return BookAgain(record, *features, local);
  }

  // The VM gets its former handle and load history.
  absl::Status BookAgain(const VmRecord& record, const PooledName& features,
                         const LocalState& local) {
    const absl::StatusOr<PlacedVm> vm = parts_.Book(record, features, &local);
    if (!vm.ok()) return vm.status();
    if (local.load) parts_.loads[local.slot] = local.load;
    if (local.moved_in) {
      Mobility& state = parts_.mobility[local.slot];
      state.previous_node = local.previous_node;
      state.moved_in = local.moved_in;
    }
    parts_.Reindex(local.slot);
    return absl::OkStatus();
  }

  absl::StatusOr<PooledName> FindFeatures(const VmRecord& record, const PooledName& current) {
    if (change_.feature_source == FeatureSource::kNone) return PooledName();
    if (change_.feature_source == FeatureSource::kUnchanged) return current;
    const NodeId node = parts_.fleet().Find(record.request.node);
    if (change_.feature_source == FeatureSource::kNode && node != kNoNode)
      return parts_.fleet().shared_cpu_features(Fleet::RowOf(node));
    SplitCpuFeaturesInto(change_.cpu_features, parts_.changes.feature_names);
    return parts_.InternCpuFeatures(parts_.changes.feature_names, node);
  }

  // VMs without an ID are interchangeable if their images are equal.
  absl::StatusOr<PlacedVm> FindVm() {
    std::optional<PlacedVm> found;
    if (undo_ != nullptr) {
      found = scheduler_.FindBySlot(undo_->slot);
    } else if (change_.vm_id != 0) {
      found = scheduler_.FindById(change_.vm_id);
    } else {
      parts_.by_node.ForEach(parts_.fleet().Find(change_.name), [&](uint32_t slot) {
        const PlacedVm& vm = parts_.vms[slot];
        if (!found && vm.id == 0 && parts_.ComputeHash({.slot = slot}) == change_.vm_hash)
          found = vm;
      });
    }
    if (!found) return absl::NotFoundError("a changed VM does not exist");
    return *found;
  }

  Scheduler& scheduler_;
  Parts& parts_;
  const StoredChange& change_;
  const LocalState* const undo_;
};

Scheduler::Recording::Recording(Scheduler& scheduler)
    : scheduler_(scheduler),
      digest_(scheduler.parts_->ComputeDigest()),
      first_entry_(scheduler.parts_->changes.entries.size()),
      depth_(++scheduler.parts_->changes.recordings) {}

Scheduler::Recording::~Recording() {
  ChangeJournal& journal = scheduler_.parts_->changes;
  CHECK_EQ(depth_, journal.recordings) << "an inner Recording must end first";
  const ChangeJournal::Pause pause(journal);
  for (; journal.entries.size() > first_entry_; journal.PopEntry()) {
    const ChangeJournal::Entry& entry = journal.entries.back();
    const internal::ObjectImage before = journal.ImageBefore(entry);
    const StoredChange inverse = {.type = entry.type,
                                  .existed = !journal.ImageAfter(entry).value.empty(),
                                  .name = journal.NameOf(entry),
                                  .value = before.value,
                                  .feature_source = FeatureSource::kListed,
                                  .cpu_features = before.cpu_features};
    CHECK_EQ(Parts::ChangeApplier(scheduler_, inverse, &entry.local_before).Run(),
             absl::OkStatus());
  }
  scheduler_.parts_->digest = digest_;
  if (--journal.recordings == 0) ClearJournal(journal);
}

absl::Status Scheduler::Recording::Encode(std::string& out) const {
  const ChangeJournal& journal = scheduler_.parts_->changes;
  const size_t start = first_entry_ < journal.entries.size() ? journal.entries[first_entry_].encoded
                                                             : journal.encoded.size();
  return internal::AppendChangeSet({.digest_before = digest_,
                                    .digest_after = scheduler_.parts_->ComputeDigest(),
                                    .changes = absl::string_view(journal.encoded).substr(start)},
                                   out);
}

void Scheduler::Recording::Commit(std::optional<OnVm> on_vm) {
  ChangeJournal& journal = scheduler_.parts_->changes;
  CHECK_EQ(depth_, journal.recordings) << "an inner Recording must end first";
  const size_t first = std::exchange(first_entry_, journal.entries.size());
  digest_ = scheduler_.parts_->ComputeDigest();
  for (size_t i = first; on_vm && i < first_entry_; ++i) {
    const ChangeJournal::Entry& entry = journal.entries[i];
    if (entry.type != Type::kRecord) continue;
    (*on_vm)(DecodeVmImage(journal.ImageBefore(entry), journal.reported_before, journal.spare),
             DecodeVmImage(journal.ImageAfter(entry), journal.reported_after, journal.spare));
  }
  if (depth_ > 1) return;  // an outer recording can still roll the changes back
  ClearJournal(journal);
  first_entry_ = 0;
}

absl::Status Scheduler::ApplyChanges(absl::string_view& in, std::optional<OnVm> on_vm) {
  absl::string_view rest = in;
  const absl::StatusOr<internal::ChangeSet> set = internal::ConsumeChangeSet(rest);
  if (!set.ok()) return set.status();
  if (parts_->ComputeDigest() != set->digest_before) {
    return absl::FailedPreconditionError(
        "the changes were recorded on another state: earlier changes are missing, these were "
        "applied already, or a scheduler was changed outside of a Recording");
  }
  Recording recording(*this);
  for (absl::string_view changes = set->changes; !changes.empty();) {
    const absl::StatusOr<StoredChange> change = internal::ConsumeChange(changes);
    absl::Status status =
        change.ok() ? Parts::ChangeApplier(*this, *change, nullptr).Run() : change.status();
    if (absl::IsUnimplemented(status)) return status;
    if (!status.ok())
      return absl::DataLossError(absl::StrCat("the changes are invalid: ", status.message()));
  }
  if (parts_->ComputeDigest() != set->digest_after) {
    return absl::DataLossError(
        "the changes are invalid: they do not lead to the state that was recorded");
  }
  in = rest;
  recording.Commit(on_vm);
  return absl::OkStatus();
}

}  // namespace blixard::scheduler
