#include "bench/raft/callers.h"

#include <cstdint>
#include <cstring>
#include <thread>
#include <utility>
#include <vector>

namespace blixard::bench {
namespace {

uint64_t NowNs() {
  return static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

// A request begins with the time at which it was issued.
uint64_t IssuedNs(absl::string_view request) {
  uint64_t issued_ns = 0;
  std::memcpy(&issued_ns, request.data(), sizeof(issued_ns));
  return issued_ns;
}

}  // namespace

std::optional<std::string> Callers::Run(const LoadCommand& command) {
  std::unique_lock lock(mutex_);
  command_ = command;
  figures_.Start(NowNs());
  running_ = true;
  lost_ = false;
  const TimePoint end =
      std::chrono::steady_clock::now() + std::chrono::milliseconds(command.milliseconds);
  const size_t callers = command.outstanding / command.ProposalsPerRequest();
  open_ = callers;
  lock.unlock();
  std::vector<std::jthread> threads;
  for (size_t i = 0; i < callers; ++i) {
    if (command.kind == LoadCommand::Kind::kBlocking) {
      threads.emplace_back([this, end] { ProposeAndWaitUntil(end); });
    } else if (!Propose()) {
      EndOne(/*is_lost=*/true);
    }
  }
  if (command.per_second > 0) ProposeAtRandomUntil(end);
  lock.lock();
  ended_.wait_until(lock, end, [this] { return lost_; });
  running_ = false;
  figures_.End(NowNs());
  ended_.wait(lock, [this] { return open_ == 0; });
  if (lost_) return std::nullopt;
  return figures_.Text();
}

// A Poisson process. Arrivals that fall due during an oversleep follow at once.
void Callers::ProposeAtRandomUntil(TimePoint end) {
  std::exponential_distribution<double> gap_ns(static_cast<double>(command_.per_second) / 1e9);
  for (TimePoint due = std::chrono::steady_clock::now(); due < end;
       due += std::chrono::nanoseconds(static_cast<int64_t>(gap_ns(random_)))) {
    std::this_thread::sleep_until(due);
    {
      const std::lock_guard lock(mutex_);
      ++open_;
    }
    if (!Propose()) return EndOne(/*is_lost=*/true);
  }
}

// Each thread keeps its own latencies, so that the threads share only what the log makes them
// share.
void Callers::ProposeAndWaitUntil(TimePoint end) {
  std::vector<uint64_t> latencies_ns;
  std::string request;
  bool is_committed = true;
  while (is_committed) {
    FillRequest(request);
    is_committed = ProposeAndWait(request);
    const uint64_t now_ns = NowNs();
    if (std::cmp_greater_equal(now_ns, end.time_since_epoch().count())) break;
    latencies_ns.push_back(now_ns - IssuedNs(request));
  }
  {
    const std::lock_guard lock(mutex_);
    for (const uint64_t latency_ns : latencies_ns) figures_.Add(latency_ns);
  }
  EndOne(/*is_lost=*/!is_committed);
}

void Callers::FillRequest(std::string& request) const {
  request.resize(command_.payload_bytes);
  const uint64_t now_ns = NowNs();
  std::memcpy(request.data(), &now_ns, sizeof(now_ns));
}

void Callers::OnEnd(absl::string_view request, bool is_committed) {
  std::unique_lock lock(mutex_);
  const bool counts = running_ && is_committed;
  if (counts) {
    const uint64_t latency_ns = NowNs() - IssuedNs(request);
    for (size_t i = command_.ProposalsPerRequest(); i > 0; --i) figures_.Add(latency_ns);
  }
  lock.unlock();
  if (!counts || command_.per_second > 0) return EndOne(/*is_lost=*/!is_committed);
  if (!Propose()) EndOne(/*is_lost=*/true);
}

void Callers::EndOne(bool is_lost) {
  const std::lock_guard lock(mutex_);
  lost_ = lost_ || is_lost;
  if (--open_ == 0 || lost_) ended_.notify_one();
}

}  // namespace blixard::bench
