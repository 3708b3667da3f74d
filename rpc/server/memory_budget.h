// Limits the memory that requests and responses occupy, per connection and per server.
#ifndef BLIXARD_RPC_SERVER_MEMORY_BUDGET_H_
#define BLIXARD_RPC_SERVER_MEMORY_BUDGET_H_

#include <atomic>
#include <cstddef>

namespace blixard::rpc {

struct MemoryLimits {
  size_t server_bytes = size_t{128} << 20;
  size_t connection_bytes = size_t{64} << 20;
  // A connection may use this much even while other connections exhaust `server_bytes`.
  size_t guaranteed_bytes = size_t{1} << 20;
};

// Calls up to this size are limited by count only, and pooled calls keep buffers up to this size.
inline constexpr size_t kSmallCallBytes = size_t{4} << 10;

// Shared by all connections of a server.
struct MemoryBudget {
  MemoryLimits limits = {};
  std::atomic<size_t> used_bytes{0};
  std::atomic<size_t> burst_charges{0};  // charges while used_bytes exceeded kBurstBytes

  static constexpr size_t kBurstBytes = size_t{16} << 20;
};

// Allocators keep freed pages, per thread, until they are needed again. This returns them to the
// operating system once a burst of large calls is over. Each server thread has its own.
class HeapTrimmer {
 public:
  // Call it about once a second.
  void Tick(const MemoryBudget& budget);

 private:
  size_t seen_charges_ = 0;
  size_t trimmed_charges_ = 0;
};

// One connection's share of the budget, which outlives it. Not thread-safe.
class MemoryAccount {
 public:
  explicit MemoryAccount(MemoryBudget& budget) : budget_(budget) {}

  void Charge(size_t bytes) {
    used_bytes_ += bytes;
    if ((budget_.used_bytes += bytes) > MemoryBudget::kBurstBytes) ++budget_.burst_charges;
  }
  void Refund(size_t bytes) {
    used_bytes_ -= bytes;
    budget_.used_bytes.fetch_sub(bytes, std::memory_order_relaxed);
  }

  bool exceeds_connection_limit() const { return used_bytes_ > budget_.limits.connection_bytes; }
  bool exceeds_server_limit() const {
    return used_bytes_ > budget_.limits.guaranteed_bytes &&
           budget_.used_bytes.load(std::memory_order_relaxed) > budget_.limits.server_bytes;
  }

 private:
  MemoryBudget& budget_;
  size_t used_bytes_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_MEMORY_BUDGET_H_
