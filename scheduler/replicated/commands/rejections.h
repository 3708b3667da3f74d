// Error messages with names and numbers, for VMs that a quota or a node rejects.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_REJECTIONS_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_REJECTIONS_H_

#include <string>

#include "scheduler/model/vm_spec.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/store/vm_key.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler::commands {

// Each returns a whole message, or "" if the ledger does not explain a rejection.
std::string ExplainQuota(const lifecycle::Editor& editor, const VmKey& key, const VmSpec& vm);
// The tenant's usage includes `before`.
std::string ExplainGrowth(const lifecycle::Editor& editor, const VmKey& key, const VmSpec& before,
                          const VmSpec& after);
std::string ExplainAdoption(const Ledger& ledger, const NewVm& vm, const VmSpec& spec);

}  // namespace blixard::scheduler::commands

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_REJECTIONS_H_
