// Applies the log entries from feature level 2 on, which hold complete decisions.
//
// Each entry names the generation of the state that it was planned for, and moves the state to a
// generation of its own. If the generation differs or a decision does not match the state, that
// decision and the rest of the entry end in kConflict. So does every entry planned on top of it.
// A conflict is not remembered under its request ID.
#ifndef BLIXARD_SCHEDULER_REPLICATED_MACHINE_APPLY_ENTRY_H_
#define BLIXARD_SCHEDULER_REPLICATED_MACHINE_APPLY_ENTRY_H_

#include <cstdint>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/types.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::scheduler {

// The generation after the whole entry at `index`. An entry with a conflict leaves an odd one.
constexpr uint64_t GenerationAfter(raft::LogIndex index) { return 2 * index.value; }

// Keeps its buffers between entries. Not thread-safe.
class EntryApplier {
 public:
  // Takes each request's outcome, and the bytes that follow it in the response.
  using Respond = absl::FunctionRef<void(const Outcome&, absl::string_view details)>;

  EntryApplier();
  ~EntryApplier();

  // kDataLoss if the entry is malformed; its earlier decisions are then applied.
  absl::Status Apply(raft::LogIndex index, absl::string_view payload, ClusterState& state,
                     Respond respond);

 private:
  struct Buffers;
  const std::unique_ptr<Buffers> buffers_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_MACHINE_APPLY_ENTRY_H_
