// A cluster with its hosts, their power and storage, and the fence and maintenance commands. It
// keeps the ground truth and calls the checks.
//
// The planner, the controllers, the leases and the drivers are real. Raft is reduced to its effect:
// nothing is committed without two of the three replicas, and a new leader knows only the state.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_SITE_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_SITE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tests/scheduler/guarantees/check.h"
#include "tests/scheduler/guarantees/random.h"
#include "tests/scheduler/lifecycle/host_environment.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle::guarantees {

class Site final : private HostEnvironment {
 public:
  // Registers the hosts as nodes. `random` and `history` must outlive the site.
  Site(NameMap<HostTruth> hosts, Random& random, History& history);

  void Tick();  // one second

  // Records a request, a fault or a plan of the balancer. It voids any promise.
  template <class... Parts>
  void LogChange(const Parts&... event) {
    Log(event...);
    ++truth_.changes;
    truth_.changed_at = truth_.now;
  }
  // Whether all hosts are healthy and no work is in progress, as a prediction assumes.
  bool IsAtRest() const;
  void Rely(const Promise& promise) { Notify(&Check::OnPromise, promise); }

  void PowerOff(const std::string& host, int seconds);
  void KillGuest(const std::string& host, uint64_t id);
  void LoseLeader(int seconds);
  void Restore(const std::string& snapshot, Intent intent);

  // Returns the operation's ID, or nullopt after a refusal. It needs a leader.
  std::optional<uint64_t> Request(const Call& call);

  bool has_leader() const { return truth_.leader_seconds > 0; }
  TestCluster& cluster() { return cluster_; }
  const ClientView& view() const { return view_; }
  SimulatedHosts& hosts() { return hosts_; }
  GroundTruth& truth() { return truth_; }
  History& history() { return history_; }

 private:
  struct FenceCommand {
    LifecycleDriver::FenceTarget target{};
    int ends_at = 0;
  };

  bool Start(const GuestOnHost& guest) override;
  bool Receive(const GuestOnHost& guest) override;
  bool Release(const GuestOnHost& guest) override;
  void Stop(const GuestOnHost& guest) override;
  void StartCommand(const std::string& host) override;
  CommandState PollCommand(const std::string& host) const override;
  Replicas ListReplicas() const override;
  void TransferLeadership() override;

  template <class... Parts>
  void Log(const Parts&... event) {
    history_.Log(truth_.now, absl::StrCat(event...));
  }
  template <class Event, class... Arguments>
  void Notify(Event event, const Arguments&... arguments) {
    for (const std::unique_ptr<Check>& check : checks_) (*check.*event)(arguments...);
  }

  bool Admit(const GuestOnHost& guest, absl::string_view verb);
  void ApplyFaults(const std::string& name);
  void AbandonImportedVms();
  void DeleteAbandonedVms();
  bool UpdateLeader();
  bool IsRefused(const std::string& name) const;
  void ReportRefusals();
  void RunFenceCommand();

  Random& random_;
  History& history_;
  GroundTruth truth_;
  SimulatedHosts hosts_{random_.Next()};
  TestCluster cluster_{hosts_};
  ClientView view_{cluster_};
  std::vector<std::unique_ptr<Check>> checks_;
  std::string leader_host_;  // empty if the replicas have machines of their own
  int election_at_ = 0;
  uint64_t balancing_ = 0;  // the balancer's operation
  bool transfers_leadership_ = false;
  std::optional<FenceCommand> fence_;
};

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_SITE_H_
