// A replica of examples/sqlite_kv in another process, which runs loaded_server.h.
#ifndef BLIXARD_BENCH_RAFT_CHECKPOINTS_PROCESS_H_
#define BLIXARD_BENCH_RAFT_CHECKPOINTS_PROCESS_H_

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "bench/raft/measured_process.h"
#include "raft/runtime/replica_config.h"

namespace blixard::bench {

inline constexpr double kMib = 1 << 20;

raft::ReplicaConfig ConfigOf(bool checkpoints);

struct Side {
  std::filesystem::path directory;
  bool checkpoints;
  size_t interval_mib = ConfigOf(checkpoints).snapshot_bytes >> 20;  // between snapshots
  bool keeps_log = true;  // false: max_catch_up_bytes is 0, and 64 MiB stay in memory instead
};

// The destructor kills it.
class Process {
 public:
  // Without a leader, it is the only voter, and the constructor returns once it serves reads.
  explicit Process(const Side& side, int id = 1, const Process* leader = nullptr);

  std::string Ask(const std::string& line);

  struct Progress {
    uint64_t applied = 0;
    uint64_t snapshot = 0;
    uint64_t copies = 0;  // received by this process
  };
  Progress AskProgress();

  static void Pause();

  size_t interval_mib() const { return side_.interval_mib; }
  const std::string& address() const { return address_; }
  double CpuSeconds() const;
  double PeakMib() const { return ReadCounter("status", "VmHWM:") / 1024; }
  double WrittenMib() const { return ReadCounter("io", "wchar:") / kMib; }

 private:
  std::vector<std::string> Command(int id, const Process* leader) const;
  double ReadCounter(const char* file, const std::string& name) const;

  const Side side_;
  const std::string address_;
  MeasuredProcess process_;
};

std::filesystem::path NewestSnapshot(const Side& side);

// The main function of such a process, which is this program with the argument "serve" and these.
int Serve(const std::vector<std::string>& arguments);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_CHECKPOINTS_PROCESS_H_
