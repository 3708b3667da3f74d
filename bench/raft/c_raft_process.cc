// One replica of C-raft (libraft 0.15: libuv, kernel AIO) as a process, for measuring beside ours:
// same commands on standard input, same callers. It takes single proposals from a queue, packs them
// into entries as PassThroughPlanner does, answers each, and takes snapshots as often as ours.
#include <isa-l/crc.h>
#include <mimalloc.h>
#include <semaphore.h>
#include <signal.h>
#include <uv.h>

// Newer versions of raft.h define types inside their static assertions, which only C allows.
#define static_assert(...) static_assert(true)
extern "C" {
#include <raft.h>
#include <raft/uv.h>
}
#undef static_assert

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/string_view.h"
#include "bench/raft/callers.h"
#include "bench/raft/load_command.h"
#include "raft/runtime/replica_config.h"

// C-raft computes its CRC-32 a byte at a time, which would be most of our lead. The linker's --wrap
// replaces it with ISA-L's, which gives the same values.
extern "C" unsigned __real_byteCrc32(const void* bytes, size_t size, unsigned initial);
extern "C" unsigned __wrap_byteCrc32(const void* bytes, size_t size, unsigned initial) {
  return ~crc32_ieee(~initial, static_cast<const unsigned char*>(bytes), size);
}

namespace blixard::bench {
namespace {

constexpr unsigned kElectionMilliseconds = 1000;
constexpr unsigned kHeartbeatMilliseconds = 100;
constexpr unsigned kNoSnapshotDue = 1u << 30;
// Its event loop stands still for about 30 ms whenever a segment is full; the default is 8 MiB.
constexpr size_t kSegmentBytes = size_t{64} << 20;

using Length = uint32_t;  // precedes each proposal in an entry

[[noreturn]] void Fail(const char* what, const char* why) {
  std::fprintf(stderr, "c_raft_process: %s: %s\n", what, why);
  std::exit(1);
}

void Check(int error, const char* what, ::raft* replica) {
  if (error != 0) Fail(what, replica == nullptr ? raft_strerror(error) : raft_errmsg(replica));
}

void CheckChecksum() {
  std::vector<unsigned char> bytes(70'000);
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<unsigned char>(i * i / 7);
  unsigned crc = 0;
  for (size_t size = 0; size < bytes.size(); size += size / 2 + 1) {
    const unsigned char* const begin = bytes.data() + bytes.size() - size;
    const unsigned fast = __wrap_byteCrc32(begin, size, crc);
    crc = __real_byteCrc32(begin, size, crc);
    if (fast != crc) Fail("checksum", "ISA-L's CRC-32 differs from C-raft's");
  }
}

// The state machine of counting_state_machine.h. C-raft spaces its snapshots by entries, which vary
// in size here, so this asks for them by bytes, with the defaults of our replicas.
class Counter {
 public:
  explicit Counter(::raft& replica) : replica_(replica) {}

  static int Apply(raft_fsm* fsm, const raft_buffer* command, void** /*result*/) {
    auto& self = *static_cast<Counter*>(fsm->data);
    Length length = 0;
    for (size_t at = 0; at < command->len; at += sizeof(length) + length) {
      std::memcpy(&length, static_cast<const char*>(command->base) + at, sizeof(length));
      self.count_ += length;
    }
    ++self.log_entries_;
    self.log_bytes_ += command->len;
    if (self.log_bytes_ >= self.ours_.snapshot_bytes)
      raft_set_snapshot_threshold(&self.replica_, 1);
    return 0;
  }

  static int Save(raft_fsm* fsm, raft_buffer** buffers, unsigned* count) {
    auto& self = *static_cast<Counter*>(fsm->data);
    *count = 1;
    *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
    **buffers = {.base = raft_malloc(sizeof(count_)), .len = sizeof(count_)};
    std::memcpy((*buffers)->base, &self.count_, sizeof(count_));
    const uint64_t trailing = self.log_entries_ * self.ours_.max_retained_bytes / self.log_bytes_;
    raft_set_snapshot_trailing(&self.replica_, static_cast<unsigned>(trailing));
    raft_set_snapshot_threshold(&self.replica_, kNoSnapshotDue);
    self.log_entries_ = self.log_bytes_ = 0;
    return 0;
  }

  static int Restore(raft_fsm* fsm, raft_buffer* buffer) {
    std::memcpy(&static_cast<Counter*>(fsm->data)->count_, buffer->base, sizeof(count_));
    raft_free(buffer->base);
    return 0;
  }

 private:
  ::raft& replica_;
  const raft::ReplicaConfig ours_;
  uint64_t count_ = 0;
  uint64_t log_entries_ = 0;  // since the latest snapshot
  uint64_t log_bytes_ = 0;    // likewise
};

// C-raft runs in a loop of libuv, on a thread of its own. Callers reach it through a queue.
class Replica : public Callers {
 public:
  Replica(unsigned id, const char* directory, const std::vector<std::string>& addresses) {
    uv_loop_init(&loop_);
    transport_.data = this;
    Check(raft_uv_tcp_init(&transport_, &loop_), "transport", nullptr);
    Check(raft_uv_init(&io_, &loop_, directory, &transport_), "storage", nullptr);
    raft_uv_set_segment_size(&io_, kSegmentBytes);
    fsm_.version = 1;
    fsm_.data = &counter_;
    fsm_.apply = Counter::Apply;
    fsm_.snapshot = Counter::Save;
    fsm_.restore = Counter::Restore;
    Check(raft_init(&raft_, &io_, &fsm_, id, addresses[id - 1].c_str()), "init", &raft_);
    raft_.data = this;
    Bootstrap(addresses);
    raft_set_election_timeout(&raft_, kElectionMilliseconds);
    raft_set_heartbeat_timeout(&raft_, kHeartbeatMilliseconds);
    raft_set_pre_vote(&raft_, true);
    raft_set_snapshot_threshold(&raft_, kNoSnapshotDue);
    Check(raft_start(&raft_), "start", &raft_);
  }

  // The process ends with standard input, as a crash would end it.
  [[noreturn]] void Serve() {
    uv_async_init(&loop_, &arrival_, [](uv_async_t* handle) { OwnerOf(handle).ProposeQueued(); });
    uv_timer_init(&loop_, &tuning_);
    arrival_.data = tuning_.data = this;
    uv_timer_start(&tuning_, OnTimer, kHeartbeatMilliseconds, kHeartbeatMilliseconds);
    const std::jthread thread([this] { uv_run(&loop_, UV_RUN_DEFAULT); });
    for (std::string line; std::getline(std::cin, line);) {
      const std::optional<LoadCommand> command = ParseLoadCommand(line);
      if (!command.has_value()) Fail("standard input", "not a command");
      std::cout << (leads_ ? Load(*command) : kNotLeading) << std::endl;
    }
    std::_Exit(0);
  }

 private:
  struct Proposal {
    std::string request;
    sem_t* answered = nullptr;  // of a blocking caller, which owns the proposal
  };

  // One entry in flight, used again for a later one.
  struct Batch {
    struct raft_apply request = {};
    Replica* owner = nullptr;
    std::vector<Proposal*> proposals;
  };

  static Replica& OwnerOf(const auto* handle) { return *static_cast<Replica*>(handle->data); }

  void Bootstrap(const std::vector<std::string>& addresses) {
    raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (size_t i = 0; i < addresses.size(); ++i) {
      Check(raft_configuration_add(&configuration, i + 1, addresses[i].c_str(), RAFT_VOTER),
            "configuration", nullptr);
    }
    Check(raft_bootstrap(&raft_, &configuration), "bootstrap", &raft_);
    raft_configuration_close(&configuration);
  }

  // C-raft leaves Nagle's algorithm on, which stalls pipelined entries for 40 ms at a time.
  static void OnTimer(uv_timer_t* timer) {
    const auto disable_nagle = [](uv_handle_t* handle, void*) {
      if (handle->type == UV_TCP) uv_tcp_nodelay(reinterpret_cast<uv_tcp_t*>(handle), 1);
    };
    uv_walk(timer->loop, disable_nagle, nullptr);
    Replica& self = OwnerOf(timer);
    self.leads_ = raft_state(&self.raft_) == RAFT_LEADER;
  }

  std::string Load(const LoadCommand& command) {
    {
      const std::lock_guard lock(mutex_);
      command_ = command;
    }
    return Run(command).value_or(kNotLeading);
  }

  // Proposals are reused through a list of the proposing thread, as our pool's are. Random arrivals
  // end on another thread, and so get theirs from mimalloc.
  static std::vector<std::unique_ptr<Proposal>>& SpareProposals() {
    thread_local std::vector<std::unique_ptr<Proposal>> spare;
    return spare;
  }

  bool Propose() override {
    std::vector<std::unique_ptr<Proposal>>& spare = SpareProposals();
    if (spare.empty()) spare.push_back(std::make_unique<Proposal>());
    Proposal* const proposal = spare.back().release();
    spare.pop_back();
    FillRequest(proposal->request);
    Enqueue(*proposal);
    return true;
  }

  bool ProposeAndWait(absl::string_view request) override {
    sem_t answered;
    sem_init(&answered, /*pshared=*/0, /*value=*/0);
    thread_local Proposal proposal;
    proposal.request.assign(request.data(), request.size());
    proposal.answered = &answered;
    Enqueue(proposal);
    while (sem_wait(&answered) != 0) {  // interrupted by a signal
    }
    sem_destroy(&answered);
    return true;
  }

  // The loop is woken only if it can propose, and is not about to look anyway.
  void Enqueue(Proposal& proposal) {
    std::unique_lock lock(mutex_);
    queue_.push_back(&proposal);
    const bool wakes = !is_answering_ && in_flight_ < command_.entries;
    lock.unlock();
    if (wakes) uv_async_send(&arrival_);
  }

  // Packs what waits. Unless arrivals are random, an entry takes at most its share of the callers,
  // or one entry would soon hold them all.
  void ProposeQueued() {
    std::unique_lock lock(mutex_);
    while (!queue_.empty() && in_flight_ < command_.entries) {
      const size_t copies = command_.ProposalsPerRequest();
      const size_t share = command_.outstanding / command_.entries / copies;
      const size_t count = share == 0 ? queue_.size() : std::min(share, queue_.size());
      const auto end = queue_.begin() + static_cast<std::ptrdiff_t>(count);
      if (spare_batches_.empty()) spare_batches_.push_back(&batches_.emplace_back());
      Batch& batch = *spare_batches_.back();
      spare_batches_.pop_back();
      batch.proposals.assign(queue_.begin(), end);
      queue_.erase(queue_.begin(), end);
      ++in_flight_;
      lock.unlock();
      ProposeEntry(batch, copies);
      lock.lock();
    }
  }

  // C-raft wants a multiple of 8 bytes; the zeros at the end read as empty proposals.
  void ProposeEntry(Batch& batch, size_t copies) {
    size_t bytes = 0;
    for (const Proposal* proposal : batch.proposals)
      bytes += copies * (sizeof(Length) + proposal->request.size());
    const size_t padded = (bytes + 7) / 8 * 8;
    const raft_buffer payload = {.base = raft_malloc(padded), .len = padded};
    char* to = static_cast<char*>(payload.base);
    for (const Proposal* proposal : batch.proposals) {
      const auto length = static_cast<Length>(proposal->request.size());
      for (size_t i = 0; i < copies; ++i, to += sizeof(length) + length) {
        std::memcpy(to, &length, sizeof(length));
        std::memcpy(to + sizeof(length), proposal->request.data(), length);
      }
    }
    std::memset(to, 0, padded - bytes);
    batch.owner = this;
    batch.request.data = &batch;
    Check(raft_apply(&raft_, &batch.request, &payload, 1, OnApplied), "apply", &raft_);
  }

  static void OnApplied(struct raft_apply* request, int status, void* /*result*/) {
    auto& batch = *static_cast<Batch*>(request->data);
    Replica& self = *batch.owner;
    Check(status, "proposal", &self.raft_);
    self.is_answering_ = true;
    for (Proposal* proposal : batch.proposals) self.Answer(*proposal);
    self.spare_batches_.push_back(&batch);
    {
      const std::lock_guard lock(self.mutex_);
      self.is_answering_ = false;
      --self.in_flight_;
    }
    self.ProposeQueued();
  }

  void Answer(Proposal& proposal) {
    if (proposal.answered != nullptr) return static_cast<void>(sem_post(proposal.answered));
    std::unique_ptr<Proposal> owned(&proposal);
    OnEnd(proposal.request, /*is_committed=*/true);
    if (SpareProposals().empty()) SpareProposals().push_back(std::move(owned));
  }

  uv_loop_t loop_ = {};
  raft_uv_transport transport_ = {};
  raft_io io_ = {};
  raft_fsm fsm_ = {};
  ::raft raft_ = {};
  Counter counter_{raft_};

  uv_async_t arrival_ = {};
  uv_timer_t tuning_ = {};
  std::deque<Batch> batches_;
  std::vector<Batch*> spare_batches_;
  std::atomic<bool> leads_ = false;
  std::atomic<bool> is_answering_ = false;  // ProposeQueued follows

  std::mutex mutex_;
  // All guarded by mutex_.
  LoadCommand command_;
  std::vector<Proposal*> queue_;
  size_t in_flight_ = 0;  // entries
};

}  // namespace
}  // namespace blixard::bench

// Arguments: id, directory, the addresses of replicas 1 to n.
int main(int argc, char** argv) {
  if (argc < 4) {
    std::fprintf(stderr, "usage: c_raft_process ID DIRECTORY ADDRESS...\n");
    return 2;
  }
  // So that the memory of the log is reused after a snapshot, as ours is, without page faults.
#if MI_MALLOC_VERSION >= 212
  mi_option_set(mi_option_purge_delay, -1);
#else
  mi_option_disable(mi_option_allow_decommit);
#endif
  signal(SIGPIPE, SIG_IGN);
  const auto id = static_cast<unsigned>(std::strtoul(argv[1], nullptr, 10));
  const std::vector<std::string> addresses(argv + 3, argv + argc);
  if (id < 1 || id > addresses.size()) {
    std::fprintf(stderr, "ID: want 1 to %zu, got %s\n", addresses.size(), argv[1]);
    return 2;
  }
  blixard::bench::CheckChecksum();
  blixard::bench::Replica(id, argv[2], addresses).Serve();
}
