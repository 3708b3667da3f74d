#include "tests/scheduler/simulation/combined_machine.h"

#include <string>

#include "absl/status/statusor.h"
#include "glog/logging.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "tests/raft/runtime/memory_stream.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kRegistersBytes = 1024;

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

size_t CombinedMachine::Plan(raft::LogIndex index, absl::Span<const absl::string_view> requests,
                             memory::Buffer& payload) {
  memory::Buffer registers = memory::BufferPool::Default().Acquire(kRegistersBytes).value();
  const size_t taken = registers_planner_.Plan(index, requests, registers);
  const memory::Buffer placement = PlanPlacement(index);
  payload.Resize(4 + registers.size() + placement.size());
  memory::ByteWriter writer({payload.mutable_data(), payload.size()});
  writer.Put(static_cast<uint32_t>(registers.size()));
  writer.PutView(registers.view());
  if (placement.size() > 0) writer.PutView(placement.view());
  return taken;
}

void CombinedMachine::Apply(raft::EntryId id, absl::string_view payload,
                            raft::OutcomeSink& outcomes) {
  memory::ByteReader reader(payload);
  const absl::string_view registers = reader.GetView(reader.Get<uint32_t>(), "registers");
  CHECK(reader.ok());
  if (!reader.rest().empty()) ApplyPlacement(id, reader.rest());
  KvStateMachine::Apply(id, registers, outcomes);
}

std::unique_ptr<raft::StateView> CombinedMachine::Freeze() {
  return std::make_unique<BothViews>(placement_.Freeze(), KvStateMachine::Freeze());
}

absl::Status CombinedMachine::Restore(raft::SnapshotSource& source) {
  const absl::StatusOr<std::string> size = ReadBytes(source, 4);
  if (!size.ok()) return size.status();
  absl::StatusOr<std::string> bytes = ReadBytes(source, memory::ByteReader(*size).Get<uint32_t>());
  if (!bytes.ok()) return bytes.status();
  raft::MemorySource placement(*std::move(bytes));
  OnRestore();
  absl::Status restored = placement_.Restore(placement);
  return restored.ok() ? KvStateMachine::Restore(source) : restored;
}

uint64_t CombinedMachine::digest() const {
  const StateSummary placement = placement_.Summary();
  const uint64_t registers = KvStateMachine::digest();
  if (placement.applied_index == raft::LogIndex{}) return registers;  // nothing has come yet
  return registers * 31 + placement.digest.low;
}

}  // namespace blixard::scheduler
