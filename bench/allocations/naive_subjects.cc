#include <glog/logging.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/types/span.h"
#include "bench/allocations/subjects.h"
#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/checksum.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::bench {
namespace {

// One allocation of the exact size.
std::string EncodeCreateVm(size_t i, absl::string_view name) {
  std::string request;
  scheduler::EncodeRequest(CreateVmRequest(i, name), &request);
  return request;
}

// On the heap, because it passes to the Raft thread and outlives the call that made it.
struct NaiveProposal {
  std::string request;
  size_t* answers;
};

// Plans a request into a log entry, and applies the entry. It stores less than the real state
// machine, and has capacity for all of it.
class NaiveLeader {
 public:
  NaiveLeader() { node_of_vm_.reserve(kVms); }

  // The entry is the best-fitting node's index and the request.
  std::string Plan(absl::string_view bytes) const {
    const scheduler::Request request = scheduler::DecodeRequest(bytes).value();
    CHECK(!node_of_vm_.contains(request.name));
    uint32_t best = kNodes;
    for (uint32_t node = 0; node < kNodes; ++node) {
      const bool fits = free_[node].vcpu_milli >= request.resources.vcpu_milli &&
                        free_[node].memory_mib >= request.resources.memory_mib &&
                        free_[node].disk_gib >= request.resources.disk_gib;
      if (fits && (best == kNodes || free_[node].vcpu_milli < free_[best].vcpu_milli)) best = node;
    }
    CHECK_LT(best, kNodes);
    std::string entry(sizeof(best) + bytes.size(), '\0');
    memory::ByteWriter writer(absl::MakeSpan(entry));
    writer.Put(best);
    writer.PutView(bytes);
    return entry;
  }

  // `name` outlives the leader, so that storing it is not counted.
  void Apply(absl::string_view entry, absl::string_view name) {
    const auto node = memory::ByteReader(entry).Get<uint32_t>();
    const scheduler::Request request = scheduler::DecodeRequest(entry.substr(sizeof(node))).value();
    free_[node].vcpu_milli -= request.resources.vcpu_milli;
    free_[node].memory_mib -= request.resources.memory_mib;
    free_[node].disk_gib -= request.resources.disk_gib;
    CHECK(node_of_vm_.emplace(name, node).second);
  }

 private:
  std::vector<scheduler::Resources> free_ = std::vector(kNodes, kNodeCapacity);
  absl::flat_hash_map<absl::string_view, uint32_t> node_of_vm_;
};

// Owns its payload, because the log keeps it after the frame is gone.
struct NaiveEntry {
  uint64_t term = 0;
  uint64_t index = 0;
  uint32_t crc32c = 0;
  std::string payload;
};

std::string EncodeBatch(const std::vector<NaiveEntry>& entries) {
  size_t bytes = sizeof(uint32_t);
  for (const NaiveEntry& entry : entries) bytes += 2 * 8 + 2 * 4 + entry.payload.size();
  std::string frame(bytes, '\0');
  memory::ByteWriter writer(absl::MakeSpan(frame));
  writer.Put(static_cast<uint32_t>(entries.size()));
  for (const NaiveEntry& entry : entries) {
    writer.Put(entry.term);
    writer.Put(entry.index);
    writer.Put(entry.crc32c);
    writer.Put(static_cast<uint32_t>(entry.payload.size()));
    writer.PutView(entry.payload);
  }
  return frame;
}

std::vector<NaiveEntry> DecodeBatch(absl::string_view frame) {
  memory::ByteReader reader(frame);
  std::vector<NaiveEntry> entries(reader.Get<uint32_t>());
  for (NaiveEntry& entry : entries) {
    entry.term = reader.Get<uint64_t>();
    entry.index = reader.Get<uint64_t>();
    entry.crc32c = reader.Get<uint32_t>();
    entry.payload = std::string(reader.GetView(reader.Get<uint32_t>(), "payload"));
    CHECK_EQ(raft::PayloadCrc32c(entry.payload), entry.crc32c);
  }
  return entries;
}

}  // namespace

uint64_t CountNaiveProposals() {
  const std::vector<std::string> names = VmNames();
  size_t answers = 0;
  std::vector<std::unique_ptr<NaiveProposal>> queue;
  queue.reserve(kProposals);
  memory::AllocationTracker tracker("naive proposals");
  for (size_t i = 0; i < kProposals; ++i) {
    queue.push_back(std::make_unique<NaiveProposal>(
        NaiveProposal{.request = EncodeCreateVm(i, names[i % kVms]), .answers = &answers}));
  }
  for (const auto& proposal : queue) ++*proposal->answers;
  CHECK_EQ(answers, kProposals);
  return tracker.Finish().allocations;
}

uint64_t CountNaiveScheduling() {
  const std::vector<std::string> names = VmNames();
  NaiveLeader leader;
  memory::AllocationTracker tracker("naive scheduling");
  for (size_t i = 0; i < kVms; ++i)
    leader.Apply(leader.Plan(EncodeCreateVm(i, names[i])), names[i]);
  return tracker.Finish().allocations;
}

uint64_t CountNaiveSerialization() {
  std::vector<NaiveEntry> batch;
  for (size_t i = 0; i < kBatchEntries; ++i) {
    const std::string request = EncodeCreateVm(i, VmName(i));
    batch.push_back(
        {.term = 2, .index = i + 1, .crc32c = raft::PayloadCrc32c(request), .payload = request});
  }
  memory::AllocationTracker tracker("naive serialization");
  CHECK_EQ(DecodeBatch(EncodeBatch(batch)).size(), kBatchEntries);
  return tracker.Finish().allocations;
}

}  // namespace blixard::bench
