// Replicas without threads or a clock: real loops, logs and snapshots on disks in memory. A test
// decides when time passes, which messages are lost, and which stage waits.
#ifndef BLIXARD_TESTS_RAFT_RUNTIME_STEPPED_GROUP_H_
#define BLIXARD_TESTS_RAFT_RUNTIME_STEPPED_GROUP_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "raft/core/configuration_change.h"
#include "raft/core/message.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/replica_status.h"
#include "raft/runtime/snapshots/transfer_slots.h"
#include "raft/runtime/transport.h"
#include "tests/raft/runtime/durable_counter.h"
#include "tests/raft/storage/memory_file_system.h"

namespace blixard::raft {

// Replicas 1 to 3 found the group, and 4 can be added. The state is a DurableCounter. An entry has
// about 1 KB, a segment holds 7, and a snapshot is taken after 16.
class SteppedGroup {
 public:
  static constexpr uint64_t kSegmentBytes = 8 << 10;
  static constexpr uint64_t kReserveBytes = 32 << 10;

  // What outlives a replica's process.
  struct Machine {
    MemoryFileSystem disk;
    CounterDatabase database;
    size_t copy_bytes = 0;  // pads a full snapshot
    int scans = 0;          // calls of a full snapshot's WriteTo
    bool holds_applies = false;
    bool holds_saves = false;  // all but copies
    bool holds_copies = false;
    bool holds_feeds = false;
    bool holds_frames = false;     // the chunks that it receives
    bool holds_forwarded = false;  // the proposals that it has accepted from peers
    absl::Status refusal;          // of those
    ForwardBacklog backlog = ForwardBacklog::kShort;  // of all its links
    uint64_t starts = 0;
  };
  struct Proposed final : ProposalListener {
    void OnProposalEnd(const RaftProposal& proposal, ProposalEnd how) override;

    std::optional<ProposalEnd> end;
    std::string outcome;
    absl::Status reason;
  };
  using DiskImage = std::map<std::string, std::string>;

  SteppedGroup();
  ~SteppedGroup();

  // Starts the founders, and lets replica 1 lead.
  void Found();
  void Start(uint64_t id);
  void Kill(uint64_t id);
  DiskImage CopyDisk(uint64_t id);
  // Restarts the replica on that disk, before its leader misses it.
  void RestartOn(uint64_t id, const DiskImage& image);

  void Tick(int ticks = 1);
  // Ticks until `holds`, but at most 2,000 times. Returns whether it does.
  bool TickUntil(const std::function<bool()>& holds);
  // Commits this many entries, at one tick for every eight.
  void Write(int entries);
  void Lead(uint64_t id);
  void Change(const MemberChange& change);
  void Request(uint64_t id, ReplicaRequest request);
  // Returns where its end will be recorded, which lives as long as the group.
  const Proposed& Propose(uint64_t id, const std::string& request = "x");
  // Delivers the first of the chunks that `holds_frames` keeps back.
  void DeliverFrames(uint64_t id, size_t count);
  void Read(uint64_t id, const ReadRequest& read);
  // Ticks until the replica has applied all that the leader has. Returns whether it does.
  bool CatchesUp(uint64_t id);

  Machine& machine(uint64_t id) { return machines_.at(id); }
  ReplicaStatus Status(uint64_t id);  // with kept_log_bytes
  uint64_t FindLeader();              // or 0
  uint64_t CountSnapshots(uint64_t id) { return Status(id).counters.snapshots.received; }

  // These apply from a replica's next start.
  ReplicaConfig config;
  uint64_t tie_breaker = 0;  // its ID
  bool has_history = true;
  TransferSlots* slots = nullptr;

  // Sees every message when it is delivered, and returns whether it is lost.
  std::function<bool(const Message&)> loses = nullptr;
  void Inject(const Message& message) { messages_.push_back(message); }

 private:
  class Process;

  void Settle();

  std::deque<Proposed> proposed_;
  std::array<Machine, 5> machines_;
  std::array<std::unique_ptr<Process>, 5> processes_;
  std::deque<Message> messages_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_RAFT_RUNTIME_STEPPED_GROUP_H_
