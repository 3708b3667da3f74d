// Connects a rolling maintenance to the replicas' health and to the maintenance command.
#ifndef BLIXARD_RPC_OPERATIONS_MAINTAINER_H_
#define BLIXARD_RPC_OPERATIONS_MAINTAINER_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <future>
#include <map>
#include <string>

#include "rpc/monitoring/repeating_thread.h"
#include "rpc/monitoring/watchdog.h"
#include "rpc/operations/node_command.h"
#include "rpc/operations/replica_survey.h"
#include "rpc/operations/service_parts.h"
#include "rpc/service/auditor.h"
#include "scheduler/replicated/leader/maintenance_driver.h"

namespace blixard::rpc {

// Thread-safe. Destroy it after Replica::Stop; that kills the commands in progress.
class Maintainer {
 public:
  // `auditor` may be null. It, `leases` and `watchdog` outlive this object.
  Maintainer(const ServiceParts& parts, scheduler::LifecycleDriver& leases, NodeCommand command,
             const Auditor* auditor, Watchdog& watchdog);
  ~Maintainer() { is_stopping_.store(true); }

  // Of the commands that this process has run: succeeded, failed and unknown.
  std::array<uint64_t, 3> CountResults() const { return {results_[0], results_[1], results_[2]}; }

 private:
  using Event = scheduler::MaintenanceDriver::Event;

  void Poll();
  void ReportFinishedCommands();
  Event RunCommand(Event begun);
  void TransferLeadership();

  const ServiceParts parts_;
  const NodeCommand command_;
  const Auditor* const auditor_;
  std::atomic<bool> is_stopping_{false};
  std::array<std::atomic<uint64_t>, 3> results_{};

  // Used only by the thread.
  scheduler::MaintenanceDriver driver_;
  ReplicaSurvey survey_{parts_};
  std::map<std::string, std::shared_future<Event>, std::less<>> commands_;  // by node

  RepeatingThread thread_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_MAINTAINER_H_
