#include "raft/runtime/state_machine.h"

#include <glog/logging.h>

namespace blixard::raft {

// Returning would acknowledge the entry.
void OutcomeSink::StopReplica(const absl::Status& error) {
  LOG(FATAL) << "the state machine failed, and its wrapper does not forward StopReplica: " << error;
}

}  // namespace blixard::raft
