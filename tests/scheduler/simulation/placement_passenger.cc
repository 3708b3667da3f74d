#include "tests/scheduler/simulation/placement_passenger.h"

#include <glog/logging.h>

#include <array>
#include <utility>

#include "absl/status/statusor.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/entry_codec.h"
#include "tests/raft/runtime/memory_stream.h"

namespace blixard::scheduler {
namespace {

// Of an entry, for each of the two.
constexpr size_t kRegistersBytes = 1024;
constexpr size_t kPlacementBytes = 4096;
constexpr size_t kRequestsPerEntry = 4;

class TallySink : public raft::OutcomeSink {
 public:
  explicit TallySink(Tally& tally) : tally_(tally) {}
  void Set(size_t, absl::string_view outcome) override {
    ++tally_[DecodeOutcome(outcome.substr(0, kOutcomeBytes))->code];
  }

 private:
  Tally& tally_;
};

// The placement's bytes behind their size, then those of the registers.
class BothViews : public raft::StateView {
 public:
  BothViews(std::unique_ptr<raft::StateView> placement, std::unique_ptr<raft::StateView> registers)
      : placement_(std::move(placement)), registers_(std::move(registers)) {}

  absl::Status WriteTo(raft::SnapshotSink& sink) override {
    raft::MemorySink bytes;
    if (absl::Status written = placement_->WriteTo(bytes); !written.ok()) return written;
    std::string size;
    memory::AppendLittleEndian(static_cast<uint32_t>(bytes.bytes().size()), size);
    absl::Status status = sink.Write(size);
    if (status.ok()) status = sink.Write(bytes.bytes());
    return status.ok() ? registers_->WriteTo(sink) : status;
  }

 private:
  const std::unique_ptr<raft::StateView> placement_;
  const std::unique_ptr<raft::StateView> registers_;
};

absl::StatusOr<std::string> ReadBytes(raft::SnapshotSource& source, size_t size) {
  std::string bytes(size, '\0');
  for (size_t read = 0; read < size;) {
    const absl::StatusOr<size_t> more = source.Read(absl::MakeSpan(bytes).subspan(read));
    if (!more.ok()) return more.status();
    if (*more == 0) return absl::DataLossError("the snapshot ends early");
    read += *more;
  }
  return bytes;
}

}  // namespace

PlacementPassenger::PlacementPassenger(uint64_t seed, Tally& tally)
    : tally_(tally),
      placement_({.checkpoint_interval = 8, .kept_changes = 64}),
      placement_planner_(placement_, {.clock = [this] { return now_; }, .max_remembered = 100}),
      requests_(seed, RandomRequests::Clients::kLevel3) {}

size_t PlacementPassenger::Plan(raft::LogIndex index, absl::Span<const absl::string_view> requests,
                                memory::Buffer& payload) {
  now_ += std::chrono::seconds(1);
  memory::BufferPool& pool = memory::BufferPool::Default();
  memory::Buffer registers = pool.Acquire(kRegistersBytes).value();
  const size_t taken = registers_planner_.Plan(index, requests, registers);
  memory::Buffer placement = pool.Acquire(kPlacementBytes).value();
  std::array<std::string, kRequestsPerEntry> own;  // those that do not fit are never asked again
  for (std::string& request : own) request = requests_.Next();
  const std::array<absl::string_view, kRequestsPerEntry> views = {own[0], own[1], own[2], own[3]};
  placement_planner_.Plan(index, views, placement);
  payload.Resize(4 + registers.size() + placement.size());
  memory::ByteWriter writer({payload.mutable_data(), payload.size()});
  writer.Put(static_cast<uint32_t>(registers.size()));
  writer.PutView(registers.view());
  writer.PutView(placement.view());
  return taken;
}

void PlacementPassenger::Apply(raft::EntryId id, absl::string_view payload,
                               raft::OutcomeSink& outcomes) {
  memory::ByteReader reader(payload);
  const absl::string_view registers = reader.GetView(reader.Get<uint32_t>(), "registers");
  CHECK(reader.ok());
  if (HoldsDecisions(reader.rest())) {
    CHECK_GE(placement_.level(), 2U) << "a member of the old version could not apply this";
    if (!rules_) placement_.Read([&](const ClusterState& state, auto) { rules_.emplace(state); });
    tally_.checked_decisions += rules_->Follow(reader.rest());
  }
  TallySink tally(tally_);
  placement_.Apply(id, reader.rest(), tally);
  placement_.Read([&](const ClusterState& state, raft::LogIndex) {
    CHECK_LE(state.level(), placement_.level());
    ++tally_.entries[state.level()];
    if (id.index.value % 16 == 0) CHECK(state.digest() == state.ComputeDigestFromScratch());
  });
  KvStateMachine::Apply(id, registers, outcomes);
}

std::unique_ptr<raft::StateView> PlacementPassenger::Freeze() {
  return std::make_unique<BothViews>(placement_.Freeze(), KvStateMachine::Freeze());
}

absl::Status PlacementPassenger::Restore(raft::SnapshotSource& source) {
  const absl::StatusOr<std::string> size = ReadBytes(source, 4);
  if (!size.ok()) return size.status();
  absl::StatusOr<std::string> bytes = ReadBytes(source, memory::ByteReader(*size).Get<uint32_t>());
  if (!bytes.ok()) return bytes.status();
  raft::MemorySource placement(*std::move(bytes));
  rules_.reset();
  absl::Status restored = placement_.Restore(placement);
  return restored.ok() ? KvStateMachine::Restore(source) : restored;
}

uint64_t PlacementPassenger::digest() const {
  const StateSummary placement = placement_.Summary();
  const uint64_t registers = KvStateMachine::digest();
  if (placement.applied_index == raft::LogIndex{}) return registers;  // nothing has come yet
  return registers * 31 + placement.digest.low;
}

}  // namespace blixard::scheduler
