// Limits the memory that requests and responses occupy, per connection and per server.
#ifndef BLIXARD_RPC_SERVER_MEMORY_BUDGET_H_
#define BLIXARD_RPC_SERVER_MEMORY_BUDGET_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace blixard::rpc {

struct MemoryLimits {
  size_t server_bytes = size_t{128} << 20;
  size_t connection_bytes = size_t{64} << 20;
  // A connection may use this much while others exhaust `server_bytes`, until all of them together
  // use twice `server_bytes`.
  size_t guaranteed_bytes = size_t{1} << 20;
};

// For peer streams. The guarantee covers the largest frame.
inline constexpr MemoryLimits kPeerMemoryLimits = {.guaranteed_bytes = size_t{12} << 20};

// For what needs no credentials: health checks, reflection, and the statuses of rejected calls.
inline constexpr MemoryLimits kAnonymousMemoryLimits = {.server_bytes = size_t{16} << 20,
                                                        .connection_bytes = size_t{8} << 20,
                                                        .guaranteed_bytes = size_t{256} << 10};

// Every call is charged at least this much, and pooled calls keep buffers up to this size.
inline constexpr size_t kSmallCallBytes = size_t{4} << 10;
// So many calls of a method at once come from a second pool, which keeps larger buffers and
// messages.
inline constexpr size_t kMaxRoomyCalls = 128;
inline constexpr size_t kRoomyCallBytes = size_t{48} << 10;

// Each connection has this much outside the budget, so that an agent's heartbeat always fits.
inline constexpr size_t kConnectionAllowanceBytes = 4 * kSmallCallBytes;

// Shared by all connections of a server.
struct MemoryBudget {
  MemoryLimits limits = {};
  std::atomic<int64_t> used_bytes{0};    // signed: a refund may overtake another thread's charge
  std::atomic<size_t> burst_charges{0};  // charges while used_bytes exceeded kBurstBytes

  static constexpr int64_t kBurstBytes = int64_t{16} << 20;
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

// One connection's share of the budget, which outlives it. Thread-safe.
class MemoryAccount {
 public:
  explicit MemoryAccount(MemoryBudget& budget) : budget_(budget) {}

  const MemoryBudget& budget() const { return budget_; }

  // Replaces a charge of `charged_bytes` with one of `bytes`, and updates `charged_bytes`.
  void Recharge(size_t& charged_bytes, size_t bytes);

  // Whether a limit would be exceeded with `more_bytes`. New work is rejected then.
  bool IsOverLimit(size_t more_bytes = 0) const;
  bool IsOverConnectionLimit(size_t more_bytes = 0) const {
    return used_bytes_ + more_bytes > budget_.limits.connection_bytes;
  }
  // Twice a limit is exceeded. Even the response to a committed write is dropped then.
  bool IsOverHardLimit() const;

 private:
  bool ServerExceeds(size_t limit_bytes, size_t more_bytes) const;

  MemoryBudget& budget_;
  std::atomic<size_t> used_bytes_{0};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_MEMORY_BUDGET_H_
