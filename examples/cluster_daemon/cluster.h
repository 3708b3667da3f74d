// The daemon's state: nodes and VMs. Requests, decisions and snapshots are lines of text.
#ifndef CLUSTER_DAEMON_CLUSTER_H_
#define CLUSTER_DAEMON_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "memory_optimization/counted_string_pool.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/inline_string.h"
#include "scheduler/core/names.h"
#include "scheduler/core/scheduler.h"

using VmName = blixard::memory::InlineString<blixard::scheduler::kMaxNameBytes>;

//   Request                       Decision, which is also the response
//   node NAME VCPUS GIB           node NAME VCPUS GIB
//   place NAME TENANT VCPUS GIB   vm ID NAME TENANT VCPUS GIB NODE
//   remove ID                     removed ID
//   one that is refused           error: MESSAGE
//
// Every request is safe to retry. Copyable. Not thread-safe.
class Cluster {
 public:
  static constexpr size_t kMaxVms = 100'000;  // the state must fit in memory
  static constexpr size_t kMaxDecisionBytes = 512;

  // On the leader: decides and applies the request. The result is valid until the next call.
  absl::string_view Decide(absl::string_view request);
  // On every replica: books a decision or a line of a snapshot, and decides nothing. Returns the
  // tenant whose VMs it concerns, if any, which is valid until the next call.
  absl::StatusOr<absl::string_view> Apply(absl::string_view decision);

  std::string List(absl::string_view tenant) const;  // one "vm" line per VM; "" for all tenants
  std::string Save() const;                          // the lines that rebuild this state

 private:
  struct Vm {
    uint64_t id = 0;
    blixard::memory::CountedString tenant;  // many VMs share one copy
  };
  class Words;

  absl::Status Choose(absl::string_view request);
  absl::Status Place(Words& words);
  absl::Status ApplyNode(Words& words);
  absl::Status ApplyVm(Words& words);
  absl::Status ApplyRemoval(Words& words);

  blixard::scheduler::Scheduler scheduler_;
  blixard::memory::FlatMap<VmName, Vm> vms_;
  uint64_t last_id_ = 0;  // IDs are never reused, so a late retry cannot remove a namesake
  // Buffers that keep their capacity.
  blixard::scheduler::Scheduler::VmRecord record_;
  std::string decision_;
};

#endif  // CLUSTER_DAEMON_CLUSTER_H_
