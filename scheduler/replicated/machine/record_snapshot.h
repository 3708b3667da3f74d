// State format 3, used from feature level 2 on. After the magic and the version come a
// SnapshotHeader and SnapshotBlocks (records.proto), each after its size (4 bytes, little-endian).
// The last block has the digest.
#ifndef BLIXARD_SCHEDULER_REPLICATED_MACHINE_RECORD_SNAPSHOT_H_
#define BLIXARD_SCHEDULER_REPLICATED_MACHINE_RECORD_SNAPSHOT_H_

#include <cstdint>

#include "absl/status/status.h"
#include "scheduler/replicated/format/snapshot_buffering.h"
#include "scheduler/replicated/store/state_builder.h"
#include "scheduler/replicated/store/state_image.h"

namespace blixard::scheduler {

absl::Status WriteRecords(const StateImage& image, BufferedSink& out);
absl::Status ReadRecords(BufferedSource& in, StateBuilder& builder);

// Reads only the header. Returns 0 if that is malformed.
uint32_t ReadLevel(BufferedSource& in);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_MACHINE_RECORD_SNAPSHOT_H_
