#include "rpc/daemon/status_log.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/daemon/status_changes.h"

namespace blixard::rpc {

void StatusLog::Update(raft::ReplicaStatus now) {
  for (const StatusChange& change : FindStatusChanges(last_, now, address_of_)) {
    const std::string line =
        absl::StrCat("replica ", static_cast<uint64_t>(now.node.id), ": ", change.text);
    LOG_IF(WARNING, change.is_bad) << line;
    LOG_IF(INFO, !change.is_bad) << line;
  }
  last_ = std::move(now);
}

}  // namespace blixard::rpc
