// The records of cluster operations, by kind and ID.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_RECORDS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_RECORDS_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "scheduler/replicated/format/lifecycle.pb.h"

namespace blixard::scheduler {

using RecordKind = stored::Record::ValueCase;

// Digests and snapshots use the leader's bytes, because protobuf's encoding is not canonical.
struct LifecycleRecord {
  std::string bytes{};
  stored::Record value{};
};
using SharedRecord = std::shared_ptr<const LifecycleRecord>;

// An ordered map of immutable pages. A copy costs one pointer per page, and another thread may read
// it while the original changes. Not thread-safe.
class LifecycleRecords {
 public:
  // Returns null if there is none. The pointer is valid until the record is replaced.
  const stored::Record* Find(RecordKind kind, uint64_t id) const;
  // Returns the previous record, if any. A null `record` erases it.
  SharedRecord Replace(RecordKind kind, uint64_t id, SharedRecord record);
  bool empty() const { return pages_.empty(); }
  uint64_t FindLastId(RecordKind kind) const;  // 0 if there is no such record

  // Visits the records of one kind from `first_id` on, until `visit` returns false.
  void Scan(RecordKind kind, uint64_t first_id,
            absl::FunctionRef<bool(const stored::Record&)> visit) const;
  void ForEach(absl::FunctionRef<void(const LifecycleRecord&)> visit) const;

 private:
  static constexpr uint64_t kPageSize = 32;
  using Page = std::array<SharedRecord, kPageSize>;

  std::map<std::pair<RecordKind, uint64_t>, std::shared_ptr<const Page>> pages_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_RECORDS_H_
