// Log entries from feature level 2 on: "BXC", the format version 3 (1 byte), an EntryHeader and one
// Decision per request (records.proto). Each record follows its size (4 bytes, little-endian).
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_ENTRY_CODEC_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_ENTRY_CODEC_H_

#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/records.pb.h"

namespace blixard::scheduler {

bool HoldsDecisions(absl::string_view payload);

// Overwrites `payload`. Both CHECK that the record fits, and do not allocate.
void BeginEntry(const stored::EntryHeader& header, memory::Buffer& payload);
void AppendDecision(const stored::Decision& decision, memory::Buffer& payload);

// Parsing into a reused message does not allocate in steady state.
class EntryReader {
 public:
  // `payload` holds decisions, and outlives the reader.
  explicit EntryReader(absl::string_view payload);

  bool HasNext() const { return !rest_.empty(); }
  // Reads the header first, then the decisions. Returns false if the entry is malformed.
  bool Next(google::protobuf::MessageLite& record);

 private:
  absl::string_view rest_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_ENTRY_CODEC_H_
