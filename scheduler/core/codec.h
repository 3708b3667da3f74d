// The scheduler's types as bytes, for requests, snapshots and your own records. To replicate a
// scheduler's changes, use Scheduler::Recording instead.
//
//   std::string entry;
//   absl::Status encoded = Encode(record, entry);  // see Scheduler::GetRecord
//   absl::string_view rest = entry;
//   absl::Status decoded = Decode(rest, record);   // see Scheduler::Restore
//
// This is a stored format, which later releases read. Each encoded value has its own version, type
// and length, so values may follow each other or your own data. Equal values give equal bytes.
// Thread-safe for different arguments.
#ifndef BLIXARD_SCHEDULER_CORE_CODEC_H_
#define BLIXARD_SCHEDULER_CORE_CODEC_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {

// The arguments of Scheduler::SetQuota.
struct QuotaSpec {
  std::string tenant{};  // empty: "default"
  TenantQuota quota{};

  friend bool operator==(const QuotaSpec&, const QuotaSpec&) = default;
};

// Appends the value to `out`, and allocates only if `out` must grow. Every value that a Scheduler
// accepts can be encoded. After an error, `out` is as before.
// kInvalidArgument: a string or a list is longer than any Scheduler accepts.
absl::Status Encode(const NodeSpec& node, std::string& out);
absl::Status Encode(const PoolSpec& pool, std::string& out);
absl::Status Encode(const GroupSpec& group, std::string& out);
absl::Status Encode(const QuotaSpec& quota, std::string& out);
absl::Status Encode(const VmSpec& vm, std::string& out);
absl::Status Encode(const PlaceRequest& request, std::string& out);
absl::Status Encode(const Scheduler::VmRecord& record, std::string& out);  // with a move in flight

// Overwrites the value with the one at the front of `in`, and removes its bytes from `in`. Reuses
// the value's memory, so it does not allocate for a value like the last one. Values have no
// checksum and are not validated: the Scheduler validates them when it gets them.
//
// An error leaves `in` as it was. The value is unchanged too, unless the bytes have the right
// version, type and length but are damaged inside.
// kUnimplemented: a newer release wrote the bytes.
// kInvalidArgument: they hold a value of another type.
// kDataLoss: they are truncated or damaged.
// A decoded NodeSpec always sets `cordoned`. To keep a node's cordon in an update, assign it {}.
absl::Status Decode(absl::string_view& in, NodeSpec& node);
absl::Status Decode(absl::string_view& in, PoolSpec& pool);
absl::Status Decode(absl::string_view& in, GroupSpec& group);
absl::Status Decode(absl::string_view& in, QuotaSpec& quota);
absl::Status Decode(absl::string_view& in, VmSpec& vm);
absl::Status Decode(absl::string_view& in, PlaceRequest& request);
absl::Status Decode(absl::string_view& in, Scheduler::VmRecord& record);

// Scheduler::Save and Scheduler::Load, with their errors, for a save that is kept in memory. They
// append and consume like the functions above, and an error changes neither argument.
absl::Status Encode(const Scheduler& scheduler, std::string& out);
absl::Status Decode(absl::string_view& in, Scheduler& scheduler);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_CODEC_H_
