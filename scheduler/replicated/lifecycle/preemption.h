// Preemption in three steps: hold the capacity for the preemptor and order the victims to stop;
// move each victim to the pending queue once it is down; place the preemptor. The hold overlaps
// with the victims, so nothing else can take their capacity. Victims keep their IDs, and never
// preempt in turn.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PREEMPTION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PREEMPTION_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

struct Nomination {
  std::vector<uint64_t> victims{};
  std::vector<stored::Hold> holds{};  // one per VM of the request
};

// Changes nothing.
std::optional<Nomination> FindVictims(const Editor& editor, const stored::Submission& request);

// `id` is a pending request, which leaves the queue's order meanwhile.
void StartPreemption(Editor& editor, uint64_t id, Nomination nomination);
void AdvancePreemption(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PREEMPTION_H_
