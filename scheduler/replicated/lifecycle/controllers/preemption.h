// Preemption in three steps: hold the capacity for the preemptor and order the victims to stop;
// move each victim to the pending queue once it is down; place the preemptor. The hold overlaps
// with the victims, so nothing else can take their capacity. Victims keep their IDs, and never
// preempt in turn.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PREEMPTION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PREEMPTION_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/planning/move_groups.h"

namespace blixard::scheduler::lifecycle {

struct Nomination {
  std::vector<uint64_t> victims{};
  std::vector<stored::Hold> holds{};  // one per VM of the request
};

// Changes nothing. Replacement victims need an agent, on a node outside the bitmap `stalled_rows`.
std::optional<Nomination> FindVictims(const Editor& editor, const stored::Submission& request,
                                      const std::vector<uint64_t>* stalled_rows = nullptr);

// `id` is a pending request.
void StartPreemption(Editor& editor, uint64_t id, Nomination nomination);
// For a pending request with a nomination. It takes any capacity that has appeared meanwhile, and
// other victims if an agent fails to stop these.
void AdvancePreemption(Editor& editor, uint64_t id);
// Spares all victims of a request or recovery, which then looks for others.
void AbandonPreemption(Editor& editor, uint64_t id);
// The task that gives such a request another turn once its victims are overdue.
void WatchNomination(Editor& editor, uint64_t id);

// Nominates nodes for those of the tied VMs that the recovery `id` must start, or else for the
// first one alone, in place of the `overdue` holds. Returns false if it finds no victims.
bool PreemptForRecovery(Editor& editor, uint64_t id, const std::vector<Member>& lost,
                        const std::vector<uint64_t>& overdue);
// Evicts the victims on the nominated node that have stopped, and says what is left.
std::optional<Blocker> AwaitVictims(Editor& editor, uint64_t id, const stored::Hold& nomination);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PREEMPTION_H_
