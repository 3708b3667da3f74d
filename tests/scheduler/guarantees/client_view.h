// What the cluster tells its clients. The checks compare these answers with the ground truth.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_CLIENT_VIEW_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_CLIENT_VIEW_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/scheduler/guarantees/name_map.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::rpc {
class ProblemFinder;
}

namespace blixard::scheduler::lifecycle::guarantees {

class ClientView {
 public:
  // `cluster` must outlive the view.
  explicit ClientView(const TestCluster& cluster);
  ~ClientView();

  // `vm get`. The node is empty while the VM is queued. Both are valid until the next entry.
  const std::string& NodeOf(const std::string& vm) const;
  const VmStatus& Status(const std::string& vm) const;
  uint64_t IdOf(const std::string& vm) const;  // 0 unless it is placed

  // `disk list`. Empty for disks that are in use and were never reported.
  const stored::Disks& Disks(uint64_t vm) const { return cluster_.table().disks(vm); }

  // `node get`. The bookings have a check of their own, in invariants.h.
  const stored::NodeRecord& Node(const std::string& host) const;
  bool HasNode(const std::string& node) const { return fleet().Find(node) != kNoNode; }
  bool IsCordoned(const std::string& host) const;
  bool IsSchedulable(const std::string& host) const;
  uint32_t FreeVcpus(const std::string& host) const;

  // `operation get` and `operation list`. Queued requests and reservations are not work in
  // progress.
  const stored::Operation& Operation(uint64_t id) const { return cluster_.table().operation(id); }
  const std::set<uint64_t>& ActiveOperations() const { return cluster_.table().index().active; }
  bool HasWorkInProgress() const;
  uint64_t FindBalancerOperation() const;  // 0: none is active

  // `cluster capacity --lose LABEL`; an empty label stands for nodes.
  bool AbsorbsLoss(const std::string& label, const std::string& domain) const;
  Prediction DryRun(const Call& call) const { return cluster_.DryRun(call); }
  Prediction DryRunRollout(const Call& call) const;

  // `cluster problems`.
  struct Problems {
    // Whether a subject or a message has the name as a word.
    bool Names(const std::string& name) const;

    std::string text{};
    std::set<std::string> down_vms{};
    std::set<std::string> failed_fences{};  // hosts
    bool has_quorum_wait = false;
    bool has_mass_failure = false;
    bool has_fencing_pause = false;
    bool has_detection_pause = false;
    bool has_unreported_node = false;
  };
  const Problems& problems() const;
  void TimeSteps() const;  // the replica's own work for that list, once per second

  // `events`, after the one with this ID.
  std::vector<stored::Record> EventsAfter(uint64_t id) const;

 private:
  // The checks ask about every VM in every second, and most seconds have no entry.
  struct CachedVm {
    raft::LogIndex index{};
    std::string node{};
    std::optional<VmStatus> status{};
  };

  CachedVm& LookUp(const std::string& vm) const;
  const Fleet& fleet() const { return cluster_.state().ledger().fleet(); }

  const TestCluster& cluster_;
  mutable NameMap<CachedVm> vms_;
  mutable Problems problems_;
  mutable raft::LogIndex problems_index_;
  mutable LifecycleDriver::Time problems_time_;
  const std::unique_ptr<rpc::ProblemFinder> finder_;
};

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_CLIENT_VIEW_H_
