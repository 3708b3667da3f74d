// The checks of guarantees 3 to 8 in docs/guarantees.md.
//
// A check may miss a violation, but must not invent one. Its verdict compares the ground truth with
// what clients were told, and calls none of the scheduler's rules. It then diagnoses the cause as
// narrowly as it can, so that a known violation does not hide a new one.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_CHECK_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_CHECK_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tests/scheduler/guarantees/client_view.h"
#include "tests/scheduler/guarantees/ground_truth.h"
#include "tests/scheduler/guarantees/history.h"
#include "tests/scheduler/guarantees/name_map.h"
#include "tests/scheduler/lifecycle/host_environment.h"

namespace blixard::scheduler::lifecycle::guarantees {

// A prediction that a user has just relied on.
struct Promise {
  enum class Kind : uint8_t { kDrain, kRollout, kFailover, kPlacement };

  Kind kind = Kind::kDrain;
  uint64_t operation = 0;  // it will succeed
  std::set<std::string> hosts{};
  std::set<std::string> stops{};  // no other VM will be stopped
  std::string vm{};               // it will start
};

class Check {
 public:
  // All three outlive the check.
  struct Context {
    const GroundTruth& truth;
    const ClientView& view;
    History& history;
  };

  explicit Check(const Context& context)
      : truth_(context.truth), view_(context.view), history_(context.history) {}
  virtual ~Check() = default;

  // Each of these comes before the ground truth changes.
  virtual void OnArrival(const GuestOnHost& /*guest*/, bool /*succeeds*/) {
  }  // a start or migration
  virtual void OnStop(const GuestOnHost& /*guest*/) {}
  virtual void OnRelease(const GuestOnHost& /*guest*/) {}
  virtual void OnFenceCommand(const std::string& /*host*/) {}
  virtual void OnMaintenanceCommand(const std::string& /*host*/) {}
  virtual void OnMaintenanceReboot(const std::string& /*host*/) {}

  virtual void OnPromise(const Promise& /*promise*/) {}
  // The VM is booked on the node without an agent, and is not checked any further.
  virtual void OnLastResort(const std::string& /*vm*/) {}
  virtual void OnRestore() {}
  virtual void OnEntry() {}   // after each log entry
  virtual void OnSecond() {}  // after each second with a leader

 protected:
  template <class... Parts>
  void Report(int guarantee, absl::string_view cause, const Parts&... message) {
    history_.Add(truth_.now, {guarantee, std::string(cause), absl::StrCat(message...)});
  }

  const GroundTruth& truth_;
  const ClientView& view_;
  History& history_;
};

// Counts for how many consecutive seconds a condition has held, for each VM or host.
class Durations {
 public:
  // Call it once per second and name.
  int Update(const std::string& name, bool holds) {
    if (holds) return ++seconds_[name];
    if (!seconds_.empty()) seconds_.erase(name);
    return 0;
  }
  int Get(const std::string& name) const { return seconds_.contains(name) ? seconds_.at(name) : 0; }

 private:
  NameMap<int> seconds_;
};

std::unique_ptr<Check> MakeDiskCheck(const Check::Context& context);
std::unique_ptr<Check> MakeProtectionCheck(const Check::Context& context);
std::unique_ptr<Check> MakeFenceCheck(const Check::Context& context);
std::unique_ptr<Check> MakeStopCheck(const Check::Context& context);
std::unique_ptr<Check> MakeMaintenanceCheck(const Check::Context& context);
std::unique_ptr<Check> MakeRecoveryCheck(const Check::Context& context);
std::unique_ptr<Check> MakeHeldRoomCheck(const Check::Context& context);
std::unique_ptr<Check> MakeSmallClusterCheck(const Check::Context& context);
std::unique_ptr<Check> MakePredictionCheck(const Check::Context& context);
std::unique_ptr<Check> MakeWaitCheck(const Check::Context& context);
std::unique_ptr<Check> MakeEventsCheck(const Check::Context& context);
std::unique_ptr<Check> MakeProblemsCheck(const Check::Context& context);
// Checks nothing, and logs each change of a node or an operation.
std::unique_ptr<Check> MakeStatusLog(const Check::Context& context);

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_CHECK_H_
