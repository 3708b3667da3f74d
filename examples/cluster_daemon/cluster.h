// The daemon's state: nodes, groups and VMs. Requests and responses are lines of text.
#ifndef CLUSTER_DAEMON_CLUSTER_H_
#define CLUSTER_DAEMON_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "memory_optimization/counted_string_pool.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/inline_string.h"
#include "scheduler/core/names.h"
#include "scheduler/core/scheduler.h"

using VmName = blixard::memory::InlineString<blixard::scheduler::kMaxNameBytes>;

//   node NAME VCPUS GIB [KEY=VALUE]...        adds a node with labels
//   affinity|anti-affinity GROUP              defines a group
//   place NAME TENANT VCPUS GIB [OPTION]...   label KEY=VALUE, selector on:KEY=VALUE, in:GROUP
//   remove ID
//   migrate ID NODE                           also books NODE, for the VM and its affinity group
//   finish ID NODE                            ends that VM's move, on its source or its target
//   drain NODE                                cordons NODE, and begins to migrate its VMs
//   recover NODE                              marks a fenced NODE dead, and restarts its VMs
//
// The last two begin the steps that fit one decision, and respond with how many remain.
// Every request is safe to retry. Copyable. Not thread-safe.
class Cluster {
 public:
  static constexpr size_t kMaxVms = 100'000;  // the state must fit in memory
  static constexpr uint32_t kMoveLevel = 1;   // the feature level of the requests that move VMs
  using OnChange = absl::FunctionRef<void(const std::string& tenant)>;

  // On the leader: decides and books the request. The decision has at most `max_bytes`, which must
  // be 512 or more, and is valid until the next call.
  absl::string_view Decide(absl::string_view request, uint32_t level, size_t max_bytes);
  // On every replica: books a decision and chooses nothing. Returns the response, which is its end.
  absl::StatusOr<absl::string_view> Apply(absl::string_view decision, OnChange on_change);

  std::string List(absl::string_view tenant) const;  // one "vm" line per VM; "" for all tenants
  uint64_t last_id() const { return last_id_; }
  std::string Save() const;
  absl::Status Load(absl::string_view saved);  // into an empty Cluster

 private:
  struct Vm {
    uint64_t id = 0;
    blixard::memory::CountedString tenant;  // many VMs share one copy
  };
  class Words;
  using Record = blixard::scheduler::Scheduler::VmRecord;
  using Fits = absl::FunctionRef<bool()>;  // whether the changes so far fit the decision

  absl::Status Run(absl::string_view request, uint32_t level, Fits fits);
  absl::Status AddNode(Words& words);
  absl::Status Place(Words& words);
  absl::Status Move(absl::string_view verb, Words& words);
  absl::Status Evacuate(absl::string_view verb, Words& words, Fits fits);
  const Record& RecordOf(const blixard::scheduler::PlacedVm& vm);
  void Index(const Record* before, const Record* after);

  blixard::scheduler::Scheduler scheduler_;
  blixard::memory::FlatMap<VmName, Vm> vms_;
  uint64_t last_id_ = 0;  // IDs are never reused, so a late retry cannot remove a namesake
  // Buffers that keep their capacity.
  Record record_;
  std::string response_;
  std::string decision_;
};

#endif  // CLUSTER_DAEMON_CLUSTER_H_
