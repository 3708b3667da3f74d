// Gives copies of the state while the replica serves (rpc/proto/backup.proto has the contract).
#ifndef BLIXARD_RPC_SERVICE_BACKUP_SERVICE_H_
#define BLIXARD_RPC_SERVICE_BACKUP_SERVICE_H_

#include <mutex>
#include <thread>

#include "raft/runtime/replica.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/server/service_methods.h"
#include "rpc/service/admission.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// One copy at a time, in a thread of its own, which the client's reading slows down and nobody
// else. Thread-safe. All it is given outlives the server, and this too.
class BackupService {
 public:
  BackupService(raft::Replica& replica, scheduler::PlacementStateMachine& state,
                Admission& admission)
      : replica_(replica), state_(state), admission_(admission) {}
  ~BackupService();  // once the server has ended every call

  ServiceMethods Methods();  // for GrpcServer

 private:
  class Stream;

  StreamHandler* Save(ServerStream& call, const v1::SaveBackupRequest& request);

  raft::Replica& replica_;
  scheduler::PlacementStateMachine& state_;
  Admission& admission_;
  std::mutex mutex_;
  bool is_busy_ = false;  // guarded by mutex_
  std::thread thread_;    // guarded by mutex_
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_BACKUP_SERVICE_H_
