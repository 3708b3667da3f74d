// One replica of C-raft (libraft 0.15: libuv, kernel AIO) as a process, for measuring beside ours:
// same commands on standard input, same payloads, same number of proposals outstanding. It
// packs them into entries as PassThroughPlanner does, and takes snapshots as often as our replicas.
#include <mimalloc.h>
#include <signal.h>
#include <uv.h>

// Newer versions of raft.h define types inside their static assertions, which only C allows.
#define static_assert(...) static_assert(true)
extern "C" {
#include <raft.h>
#include <raft/uv.h>
}
#undef static_assert

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "bench/raft/load_command.h"
#include "bench/raft/load_figures.h"
#include "raft/runtime/replica_config.h"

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

// Everything runs in the loop of libuv, as C-raft asks for.
class Replica {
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

  // Returns when standard input ends; the process ends with it, as a crash would end it.
  void Run() {
    uv_pipe_init(&loop_, &input_, 0);
    uv_pipe_open(&input_, 0);
    input_.data = this;
    uv_timer_init(&loop_, &end_of_load_);
    end_of_load_.data = this;
    uv_timer_init(&loop_, &tuning_);
    uv_timer_start(&tuning_, DisableNagle, kHeartbeatMilliseconds, kHeartbeatMilliseconds);
    uv_read_start(reinterpret_cast<uv_stream_t*>(&input_), GiveReadBuffer, OnRead);
    uv_run(&loop_, UV_RUN_DEFAULT);
  }

 private:
  // One entry on its way, used again for the next one.
  struct Batch {
    struct raft_apply request;
    Replica* owner;
    uint64_t issued_ns;
  };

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
  static void DisableNagle(uv_timer_t* timer) {
    const auto disable = [](uv_handle_t* handle, void*) {
      if (handle->type == UV_TCP) uv_tcp_nodelay(reinterpret_cast<uv_tcp_t*>(handle), 1);
    };
    uv_walk(timer->loop, disable, nullptr);
  }

  static void GiveReadBuffer(uv_handle_t* handle, size_t, uv_buf_t* buffer) {
    auto* const self = static_cast<Replica*>(handle->data);
    *buffer = uv_buf_init(self->read_buffer_, sizeof(self->read_buffer_));
  }

  static void OnRead(uv_stream_t* stream, ssize_t bytes, const uv_buf_t* buffer) {
    auto* const self = static_cast<Replica*>(stream->data);
    if (bytes < 0) return uv_stop(&self->loop_);
    self->line_.append(buffer->base, static_cast<size_t>(bytes));
    const size_t end = self->line_.find('\n');
    if (end == std::string::npos) return;
    const std::optional<LoadCommand> command = ParseLoadCommand(self->line_.substr(0, end));
    self->line_.erase(0, end + 1);
    if (!command.has_value()) Fail("standard input", "not a command");
    self->StartLoad(*command);
  }

  size_t entry_bytes() const { return command_.batch * (sizeof(Length) + command_.payload_bytes); }

  void StartLoad(const LoadCommand& command) {
    if (raft_state(&raft_) != RAFT_LEADER) return Say(kNotLeading);
    command_ = command;
    batches_.resize(command.outstanding / command.batch);
    figures_.Start(uv_hrtime());
    running_ = true;
    for (Batch& batch : batches_) {
      batch.owner = this;
      Propose(batch);
    }
    uv_timer_start(&end_of_load_, OnEndOfLoad, command.milliseconds, 0);
  }

  // C-raft wants a multiple of 8 bytes; the zeros at the end read as empty proposals.
  void Propose(Batch& batch) {
    const size_t bytes = (entry_bytes() + 7) / 8 * 8;
    raft_buffer payload = {.base = raft_malloc(bytes), .len = bytes};
    char* const begin = static_cast<char*>(payload.base);
    const auto length = static_cast<Length>(command_.payload_bytes);
    for (size_t at = 0; at < entry_bytes(); at += sizeof(length) + length) {
      std::memcpy(begin + at, &length, sizeof(length));
      std::memset(begin + at + sizeof(length), 'p', length);
    }
    std::memset(begin + entry_bytes(), 0, bytes - entry_bytes());
    batch.request.data = &batch;
    batch.issued_ns = uv_hrtime();
    ++open_;
    Check(raft_apply(&raft_, &batch.request, &payload, 1, OnApplied), "apply", &raft_);
  }

  static void OnApplied(struct raft_apply* request, int status, void* /*result*/) {
    auto& batch = *static_cast<Batch*>(request->data);
    Replica& self = *batch.owner;
    Check(status, "proposal", &self.raft_);
    --self.open_;
    if (self.running_) {
      const uint64_t latency_ns = uv_hrtime() - batch.issued_ns;
      for (size_t i = 0; i < self.command_.batch; ++i) self.figures_.Add(latency_ns);
      self.Propose(batch);
    } else if (self.open_ == 0) {
      Say(self.figures_.Text());
    }
  }

  static void OnEndOfLoad(uv_timer_t* timer) {
    auto* const self = static_cast<Replica*>(timer->data);
    self->running_ = false;
    self->figures_.End(uv_hrtime());
  }

  static void Say(const std::string& line) {
    std::printf("%s\n", line.c_str());
    std::fflush(stdout);
  }

  uv_loop_t loop_ = {};
  raft_uv_transport transport_ = {};
  raft_io io_ = {};
  raft_fsm fsm_ = {};
  ::raft raft_ = {};
  Counter counter_{raft_};

  uv_pipe_t input_ = {};
  uv_timer_t tuning_ = {};
  uv_timer_t end_of_load_ = {};
  char read_buffer_[256] = {};
  std::string line_;

  LoadCommand command_;
  std::vector<Batch> batches_;
  LoadFigures figures_;
  size_t open_ = 0;
  bool running_ = false;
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
  blixard::bench::Replica replica(id, argv[2], addresses);
  replica.Run();
  return 0;
}
