// The bytes that Scheduler::Recording writes and Scheduler::ApplyChanges reads. They stay in the
// logs of embedders, so neither they nor the hash may change. README.md describes the format.
#ifndef BLIXARD_SCHEDULER_CORE_CHANGE_FORMAT_H_
#define BLIXARD_SCHEDULER_CORE_CHANGE_FORMAT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/stored_values.h"

namespace blixard::scheduler::internal {

// An object is a node, pool, group, quota or VM, or the settings. Its image is its value in a save,
// with the CPU features kept apart: they are often ten times as long as the rest.
struct ObjectImage {
  absl::string_view value{};         // without CPU features; empty if the object does not exist
  absl::string_view cpu_features{};  // joined

  friend bool operator==(const ObjectImage&, const ObjectImage&) = default;
};

// The digest of a scheduler is the sum of these hashes. An object that does not exist has 0.
uint64_t HashImage(const ObjectImage& image);

// Where a replica finds the CPU features of a changed object.
enum class FeatureSource : uint8_t { kNone = 0, kUnchanged = 1, kNode = 2, kListed = 3 };

// One object's change. The views are not owned.
struct StoredChange {
  stored_values::Type type{};
  bool existed = false;
  // These three identify an object that existed. Slots differ between replicas, so a VM without an
  // ID is identified by the name of its node and the hash of its image.
  absl::string_view name{};
  uint64_t vm_id = 0;
  uint64_t vm_hash = 0;
  absl::string_view value{};  // afterwards, as in ObjectImage
  FeatureSource feature_source = FeatureSource::kNone;
  absl::string_view cpu_features{};  // for kListed
};

void AppendChange(const StoredChange& change, std::string& out);
// Removes the change from the front of `in`. Errors: as stored_values::ReadFrame.
absl::StatusOr<StoredChange> ConsumeChange(absl::string_view& in);

// The changes of one recording.
struct ChangeSet {
  uint64_t digest_before = 0;
  uint64_t digest_after = 0;
  absl::string_view changes{};  // from AppendChange
};

// kOutOfRange above 4 GiB.
absl::Status AppendChangeSet(const ChangeSet& set, std::string& out);
// Verifies the checksum, and removes the set from the front of `in`. Errors: as Decode of codec.h.
absl::StatusOr<ChangeSet> ConsumeChangeSet(absl::string_view& in);

}  // namespace blixard::scheduler::internal

#endif  // BLIXARD_SCHEDULER_CORE_CHANGE_FORMAT_H_
