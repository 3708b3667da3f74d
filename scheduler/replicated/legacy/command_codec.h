// The log entries of feature levels 0 and 1.
//
// Payload: "BXC", format version (1 byte), number of commands (4), in format 2 the time of the log
// in seconds (4), then each command: op (1) and
//   kRegisterNode:  request id (16), name (1 + n), capacity (12)
//   kRemoveNode:    request id, name
//   kCreateVm:      request id, name, want (12), node id (4), then the node's registration (8), or,
//                   where that id is 0, the four NoFit counts (16)
//   kDeleteVm:      request id, name
//   kInvalid:       nothing: a request that could not be decoded keeps its position in the batch
//   kCompareDigest: log index (8), digest (16)
//   kRefused:       nothing; only in format 2
//   kAddNode to kSetQuota, only in format 2: request id, client's terms, tenant (1 + n), name,
//                   kAddNode: capacity, body (4 + n); kPlaceVms: decisions (vm_batch.h)
// In format 2 the client's terms follow each request id (terms_codec.h). Groups below feature level
// 1 hold format 1 only. Numbers are little-endian.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEGACY_COMMAND_CODEC_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEGACY_COMMAND_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/log_clock.h"
#include "scheduler/replicated/format/command.h"

namespace blixard::scheduler {

enum class CommandFormat : uint8_t { kPlain = 1, kTimed = 2 };

inline constexpr size_t kCommandHeaderBytes = 8;
inline constexpr size_t kTimedHeaderBytes = 12;
// The largest command without a body; a payload of a header more than this holds any one of them.
inline constexpr size_t kMaxCommandBytes = 1 + 16 + 1 + kMaxNameBytes + 12 + 4 + 16;
inline constexpr size_t kMaxTimedCommandBytes = kMaxCommandBytes + 2 + 8;

size_t EncodedCommandBytes(const Command& command, CommandFormat format = CommandFormat::kPlain);

// Writes a batch into a buffer that it has to itself. Never allocates.
class CommandWriter {
 public:
  // Overwrites what `payload` held; it must outlive the writer. CHECKs that the header fits. With a
  // time the format is kTimed.
  explicit CommandWriter(memory::Buffer& payload, std::optional<raft::LogTime> time = std::nullopt);

  size_t BytesOf(const Command& command) const { return EncodedCommandBytes(command, format_); }
  bool Fits(const Command& command) const { return BytesOf(command) <= bytes_left(); }

  // CHECKs that it fits.
  void Append(const Command& command);

  size_t count() const { return count_; }
  size_t bytes_left() const { return payload_.capacity() - payload_.size(); }

 private:
  memory::Buffer& payload_;
  const CommandFormat format_;
  uint32_t count_ = 0;
};

// Decodes in place: names point into the payload, and nothing is allocated but the text of an
// error. Anything that CommandWriter would not have written is kDataLoss; after it the reader is
// spent.
class CommandReader {
 public:
  // Reads the header.
  static absl::StatusOr<CommandReader> Open(absl::string_view payload);

  bool HasNext() const { return remaining_ > 0; }

  // CHECKs HasNext(). The last command must end where the payload does.
  absl::StatusOr<Command> Next();

  size_t remaining() const { return remaining_; }

  std::optional<raft::LogTime> time() const { return time_; }  // in format kTimed

 private:
  CommandReader(absl::string_view rest, uint32_t remaining, std::optional<raft::LogTime> time)
      : rest_(rest), remaining_(remaining), time_(time) {}

  absl::string_view rest_;
  uint32_t remaining_;
  std::optional<raft::LogTime> time_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEGACY_COMMAND_CODEC_H_
