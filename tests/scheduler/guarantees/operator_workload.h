// What an operator who follows the manual does. The acknowledged requests go into the ground truth.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_OPERATOR_WORKLOAD_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_OPERATOR_WORKLOAD_H_

#include <map>
#include <optional>
#include <string>

#include "tests/scheduler/guarantees/random.h"
#include "tests/scheduler/guarantees/site.h"

namespace blixard::scheduler::lifecycle::guarantees {

// Every method needs a leader.
class OperatorWorkload {
 public:
  // Both must outlive the workload.
  OperatorWorkload(Site& site, Random& random) : site_(site), random_(random) {}

  // Call one of these first.
  void ConfigureAnyhow();
  void ConfigureAsSetupDoes();  // most_available, the balancer, and a failover reserve of one host
  // May choose another default policy, and add the node without an agent.
  void ConfigureSmallCluster();
  // Attends to earlier work. Call it once per second.
  void FollowUp();

  void Drain();
  void StartRollout();
  void UncordonAny();
  void PauseFencing();
  void Restore();

 private:
  struct Backup {
    int time = 0;
    std::string snapshot{};
    Intent intent{};
  };

  struct Automation {
    int reserve_percent = 0;
    bool balances = false;
  };

  void Configure(const Automation& automation);
  void SpreadNewVms();
  stored::Eviction AnyFallback();
  void BackUp();
  void Uncordon(const std::string& host);
  void SetFencingPaused(bool is_paused);
  void FollowDrain(const std::string& host);
  void FollowRollout();
  void SkipFinishedHosts(const Prediction& prediction, RolloutTruth& rollout);
  void RemoveUnknownGuests();

  Site& site_;
  Random& random_;
  GroundTruth& truth_ = site_.truth();
  const ClientView& view_ = site_.view();
  std::map<std::string, int> uncordon_at_;  // by drained host
  int rollout_blocked_seconds_ = 0;
  bool may_continue_ = false;  // the latest rollout has not succeeded
  int series_began_at_ = 0;
  std::optional<Backup> backup_;
};

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_OPERATOR_WORKLOAD_H_
