// Reconciles all guests of a node with its assignments, and collects what must be reported.
#ifndef BLIXARD_AGENT_RECONCILE_RECONCILER_H_
#define BLIXARD_AGENT_RECONCILE_RECONCILER_H_

#include <condition_variable>
#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/guest_reconciler.h"
#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/report.h"

namespace blixard::agent {

struct ReconcilerOptions {
  GuestOptions guest{};
  Clock::duration scan_interval = std::chrono::seconds(1);         // detects guests that have ended
  Clock::duration poll_interval = std::chrono::milliseconds(500);  // of work in progress
  // Inspects even unchanged guests, in case a change came and went between two scans.
  Clock::duration resync_interval = std::chrono::minutes(5);
  Clock::duration scan_timeout = std::chrono::seconds(20);  // after which the host is unhealthy
  size_t workers = 8;
};

// Workers step different guests in parallel, and each guest serially. Nothing happens without both
// a listing and a lease. Thread-safe; only the destructor waits for the hypervisor.
class Reconciler {
 public:
  static constexpr size_t kMaxGuestsPerReport = 32;

  Reconciler(Hypervisor& hypervisor, Templates& templates, const ReconcilerOptions& options);
  ~Reconciler();

  // Replaces all assignments, except where it has seen a newer generation.
  void Assign(const std::vector<Assignment>& assignments);
  // Past `deadline` the VMs may have been recovered elsewhere, so no new work starts.
  void RenewLease(Clock::time_point deadline);
  // Drops the listing and the lease. The next incarnation reports everything again.
  void Reset();

  // Waits for the first scan, for at most `timeout`.
  HostStatus AwaitHostStatus(Clock::duration timeout);
  // Waits for changes since the last acknowledged report. Empty after `timeout`.
  NodeReport AwaitReport(Clock::duration timeout);
  void Acknowledge(const NodeReport& report);
  void RepeatCompleteReport();

 private:
  struct Slot {
    GuestReconciler guest;  // used without the lock by the worker that set `in_step`
    Assignment assignment{};
    bool assigned = false;
    uint64_t revision = 0;  // invalidates the step in progress
    bool in_step = false;
    Clock::time_point due{};
    bool examined = false;  // in this incarnation
    std::optional<GuestReport> report{};
    std::optional<GuestReport> acknowledged{};

    void Unassign();
  };

  // As in NodeReport.
  struct Unknown {
    std::vector<VmId> active{};
    std::vector<DefinedGuest> defined{};

    bool operator==(const Unknown&) const = default;
  };

  void Work();
  Slot* FindNextDue();
  void Step(Slot& slot, std::unique_lock<std::mutex>& lock);
  void Scan();
  void WatchStorage();
  void RecordScan(const absl::StatusOr<ActiveGuests>& active, const std::vector<VmId>& modified);
  void FindUnknown(const ActiveGuests& active, std::vector<DefinedGuest> defined);
  void InspectUnknown(std::unique_lock<std::mutex>& lock);
  HostStatus ComputeHostStatus() const;
  NodeReport ComputeReport() const;

  Hypervisor& hypervisor_;
  Templates& templates_;
  const ReconcilerOptions options_;

  std::mutex mutex_;
  std::condition_variable work_ready_;
  std::condition_variable report_ready_;
  std::condition_variable stopped_;
  bool stopping_ = false;
  bool has_listing_ = false;
  Clock::time_point lease_{};
  std::map<VmId, Slot> slots_;
  std::optional<ActiveGuests> active_;  // unset if the last scan failed
  uint64_t resets_ = 0;
  std::optional<Unknown> unknown_;
  std::optional<Unknown> acknowledged_unknown_;
  // The guests of the first scan, until they are known not to be leaving. An earlier agent process
  // may have begun to send them.
  std::optional<std::set<VmId>> inherited_;
  HostStatus host_;
  StorageStatus storage_;
  std::vector<DefinedGuest> defined_;  // at the last scan
  std::optional<HostStatus> acknowledged_host_;
  std::optional<Clock::time_point> scan_started_;  // of the one in progress
  bool has_scanned_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_RECONCILER_H_
