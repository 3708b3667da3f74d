#include "raft/runtime/replica/applier.h"

#include <glog/logging.h>

#include "absl/status/statusor.h"
#include "raft/core/configuration_change.h"
#include "raft/core/configuration_codec.h"
#include "raft/core/feature_level.h"
#include "raft/runtime/snapshots/snapshot_access.h"

namespace blixard::raft {
namespace {

// Writes outcomes into the proposals of a batch, or drops them if `batch` is null.
class BatchOutcomes : public OutcomeSink {
 public:
  BatchOutcomes(ProposalBatch* batch, absl::Status& failure) : batch_(batch), failure_(failure) {}

  void Set(size_t position, absl::string_view outcome) override {
    if (batch_ == nullptr) return;
    CHECK_LT(position, batch_->proposals.size())
        << "no such proposal in entry " << batch_->entry.index;
    batch_->proposals[position]->outcome.assign(outcome.data(), outcome.size());
  }

  void StopReplica(const absl::Status& error) override {
    CHECK(!error.ok()) << "StopReplica needs an error";
    failure_.Update(error);
  }

 private:
  ProposalBatch* const batch_;
  absl::Status& failure_;
};

}  // namespace

void Applier::Run(ApplyTask& task) {
  if (failure_.ok() && !is_stopped_ && task.restore.has_value()) failure_ = Restore(*task.restore);
  // Closing a pruned snapshot frees its blocks, which must not happen on the protocol thread.
  if (task.restore.has_value()) task.restore->data = nullptr;
  for (ApplyItem& item : task.items) {
    if (is_stopped_) break;
    if (item.entry.type == EntryType::kConfiguration) failure_.Update(FollowLevel(item.entry));
    if (!failure_.ok()) break;
    ApplyOne(item, task);
  }
  task.status = failure_;
  if (!failure_.ok() || is_stopped_) return task.Abandon();
  latencies_.Record(Stage::kApply,
                    {.begin_ns = task.submitted_ns, .end_ns = latencies_.NowNanoseconds()});
  task.applied = last_;
  if (!task.freeze) return;
  task.view = SnapshotAccess::Freeze(
      state_machine_, {.last = last_, .configuration = {}, .is_checkpoint = task.is_checkpoint});
}

// The beginning of a group has no data: an empty state machine is that state already.
absl::Status Applier::Restore(const OpenedSnapshot& snapshot) {
  CHECK_GE(snapshot.last.index, last_.index) << "a snapshot takes back what was applied";
  if (!snapshot.data.ok()) return snapshot.data.status();
  if (*snapshot.data != nullptr) {
    absl::Status restored = SnapshotAccess::Restore(
        state_machine_, {.last = snapshot.last, .configuration = {}}, **snapshot.data);
    if (!restored.ok()) return restored;
    if (snapshot.level.raft > 0) state_machine_.SetLevel(snapshot.level);
  }
  SetApplied(snapshot.last);
  return absl::OkStatus();
}

// A raise that is in the log takes effect: it was proposed when no other change was under way.
absl::Status Applier::FollowLevel(const Entry& change) {
  const absl::StatusOr<ConfigurationChange> decoded =
      DecodeConfigurationChange(change.payload.view());
  if (!decoded.ok() || !decoded->IsRaise()) return absl::OkStatus();
  const FeatureLevel known{.raft = kNewestRaftLevel,
                           .state_machine = state_machine_.newest_level()};
  absl::Status understood = CheckKnown(known, decoded->raise_to);
  if (understood.ok()) state_machine_.SetLevel(decoded->raise_to);
  return understood;
}

void Applier::ApplyOne(ApplyItem& item, ApplyTask& task) {
  const uint64_t begun_ns = item.batch ? latencies_.NowNanoseconds() : 0;
  const Entry& entry = item.entry;
  CHECK_EQ(entry.index, last_.index + 1) << "entries are applied in order, once";
  if (entry.type == EntryType::kCommand) {
    BatchOutcomes outcomes(item.batch.get(), failure_);
    state_machine_.Apply(entry.id(), entry.payload.view(), outcomes);
    if (!failure_.ok()) return;
  }
  SetApplied(entry.id());
  entries_applied_.store(entries_applied() + 1, std::memory_order_relaxed);
  if (!item.batch) return;
  const uint64_t now_ns = latencies_.NowNanoseconds();
  task.state_machine_ns += now_ns - begun_ns;
  for (const memory::Pooled<RaftProposal>& proposal : item.batch->proposals) {
    latencies_.Record(Stage::kAnswer, {.begin_ns = proposal->queued_ns, .end_ns = now_ns});
  }
  item.batch->End(ProposalEnd::kCommitted);
}

void Applier::SetApplied(EntryId last) {
  last_ = last;
  applied_.store(last.index.value, std::memory_order_release);
}

}  // namespace blixard::raft
