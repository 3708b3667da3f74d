// The sinks and the source that the checker passes to a state machine.
#ifndef BLIXARD_RAFT_TESTING_CHECKER_STREAMS_H_
#define BLIXARD_RAFT_TESTING_CHECKER_STREAMS_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft::checker_internal {

struct StringSink final : SnapshotSink {
  absl::Status Write(absl::string_view piece) override {
    if (bytes.size() + piece.size() > fails_at) return absl::ResourceExhaustedError("disk is full");
    bytes.append(piece.data(), piece.size());
    return absl::OkStatus();
  }

  size_t fails_at = SIZE_MAX;
  std::string bytes;
};

// Returns the stream in pieces of random size.
struct PieceSource final : SnapshotSource {
  PieceSource(absl::string_view bytes, uint64_t seed) : rest(bytes), random(seed) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    if (rest.empty() && is_damaged) return absl::DataLossError("snapshot is damaged");
    const size_t limit = size_t{1} << random.Below(16);
    const size_t size = rest.copy(into.data(), std::min(into.size(), limit));
    rest.remove_prefix(size);
    return size;
  }

  absl::string_view rest;
  memory::SplitMix random;
  bool is_damaged = false;  // an error takes the place of the stream's end
};

struct Outcomes final : OutcomeSink {
  void Set(size_t position, absl::string_view outcome) override {
    if (position >= values.size() || values[position].has_value()) {
      wrong_position = position;
    } else {
      values[position].emplace(outcome);
    }
  }

  void StopReplica(const absl::Status& error) override { failure.Update(error); }

  absl::Status failure;
  std::vector<std::optional<std::string>> values;
  std::optional<size_t> wrong_position;
};

}  // namespace blixard::raft::checker_internal

#endif  // BLIXARD_RAFT_TESTING_CHECKER_STREAMS_H_
