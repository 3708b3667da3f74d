// The operator's templates and their programs, as reconciliation needs them.
#ifndef BLIXARD_AGENT_RECONCILE_TEMPLATES_H_
#define BLIXARD_AGENT_RECONCILE_TEMPLATES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/reconcile/assignment.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::agent {

struct TemplateStatus {
  std::string name{};
  bool prepares = false;
  bool releases = false;
  std::string problem{};
  std::vector<std::string> literal_macs{};  // addresses that every VM of the template would get
  std::vector<std::string> tenants{};       // that may use it; empty: all
  bool has_storage_fault = false;           // `problem` is from StorageStatus::faults

  bool operator==(const TemplateStatus&) const = default;
};

// The disks of a VM as they exist. Unset fields keep their last values.
struct DiskReport {
  std::optional<uint32_t> size_gib{};
  std::optional<std::string> location{};
  std::optional<bool> is_local{};  // only this host reaches them

  bool operator==(const DiskReport&) const = default;
};

// The storage on which this host keeps the VMs' disks. Each text is empty if all is well.
struct StorageStatus {
  std::string problem{};    // it does not respond, which makes the node unhealthy
  std::string low_space{};  // it is almost full, which is only listed
  // By template, why its storage is unusable. That blocks only the template, unless no other works
  // or a running guest of Hypervisor::ListDefined uses it: then the node is unhealthy.
  std::map<std::string, std::string> faults{};

  bool operator==(const StorageStatus&) const = default;
};

// Thread-safe.
class Templates {
 public:
  virtual ~Templates() = default;

  // Sorted by name. Called every second. The node gets only VMs of these templates.
  virtual std::vector<TemplateStatus> List() = 0;
  // Whether Prepare runs before each start. It always does for a VM with user data.
  virtual bool HasPrepare(const Assignment& assignment) const = 0;
  // Both block until the program has ended, has timed out or was killed on request of `stop`.
  virtual absl::Status Prepare(const Assignment& assignment, const std::stop_token& stop) = 0;
  virtual absl::Status Release(const Assignment& assignment, const std::stop_token& stop) = 0;
  // The agent prepares through this method. Override it to say what exists afterwards.
  virtual absl::StatusOr<DiskReport> PrepareAndReport(const Assignment& assignment,
                                                      const std::stop_token& stop) {
    if (absl::Status prepared = Prepare(assignment, stop); !prepared.ok()) return prepared;
    return DiskReport{};
  }
  // Called before each start without Prepare. An error, as for another cluster's disk, fails it.
  virtual absl::Status CheckDisks(const Assignment&) { return absl::OkStatus(); }
  // Called after a successful Release. Says what that has left alone, for the deletion's result.
  virtual std::string DescribeLeftovers(const Assignment&) { return ""; }
  // Called every second. It must not wait for the storage.
  virtual StorageStatus PollStorage() { return {}; }
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_TEMPLATES_H_
