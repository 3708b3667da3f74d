// The callers of a replicated log, which are the same for our replicas and for a baseline.
#ifndef BLIXARD_BENCH_RAFT_CALLERS_H_
#define BLIXARD_BENCH_RAFT_CALLERS_H_

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <optional>
#include <random>
#include <string>

#include "absl/strings/string_view.h"
#include "bench/raft/load_command.h"
#include "bench/raft/load_figures.h"

namespace blixard::bench {

// Issues the proposals of a LoadCommand, and times them. A subclass passes them to its log.
class Callers {
 public:
  Callers() = default;
  virtual ~Callers() = default;
  Callers(const Callers&) = delete;
  Callers& operator=(const Callers&) = delete;

  // Returns when all proposals have ended: the figures as a line, or nothing when leadership was
  // missing or got lost.
  std::optional<std::string> Run(const LoadCommand& command);

 protected:
  // Proposes what FillRequest writes. Unless it returns false, OnEnd follows. Any thread.
  virtual bool Propose() = 0;
  // Returns whether `request` was committed. Any thread.
  virtual bool ProposeAndWait(absl::string_view request) = 0;

  void FillRequest(std::string& request) const;
  // May call Propose.
  void OnEnd(absl::string_view request, bool is_committed);

 private:
  using TimePoint = std::chrono::steady_clock::time_point;

  void ProposeAtRandomUntil(TimePoint end);
  void ProposeAndWaitUntil(TimePoint end);
  void EndOne(bool is_lost);

  LoadCommand command_;        // written only while no proposal is open
  std::mt19937_64 random_{1};  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same arrivals every time
  std::mutex mutex_;
  std::condition_variable ended_;
  // All guarded by mutex_.
  LoadFigures figures_;
  size_t open_ = 0;
  bool running_ = false;
  bool lost_ = false;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_CALLERS_H_
