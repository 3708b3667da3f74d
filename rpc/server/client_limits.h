// How much one client may ask of a replica, so that the others keep their share of it.
#ifndef BLIXARD_RPC_SERVER_CLIENT_LIMITS_H_
#define BLIXARD_RPC_SERVER_CLIENT_LIMITS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "memory_optimization/flat_map.h"

namespace blixard::rpc {

struct ClientLimit {
  uint32_t calls = 4096;          // under way at once
  uint32_t calls_per_second = 0;  // on average; as many may come at once. 0: any number
};

// Thread-safe.
class ClientLimits {
 public:
  using Clock = std::function<std::chrono::steady_clock::time_point()>;

  explicit ClientLimits(const ClientLimit& limit, Clock clock = std::chrono::steady_clock::now)
      : limit_(limit), clock_(std::move(clock)) {}

  void Change(const ClientLimit& limit);  // calls that are under way stay

  // The place that a call takes; given back at its end. ClientLimits outlives it.
  class Place {
   public:
    Place() = default;
    ~Place() { Leave(); }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    bool is_taken() const { return limits_ != nullptr; }

   private:
    friend class ClientLimits;
    void Leave();

    ClientLimits* limits_ = nullptr;
    uint64_t client_ = 0;
  };

  enum class Answer {
    kAdmitted,
    kTooMany,  // calls under way
    kTooFast
  };
  struct Decision {
    Answer answer = Answer::kAdmitted;
    absl::Duration retry_delay{};
    ClientLimit limit{};  // that decided
  };
  enum class Cost { kNewCall, kContinuation };  // a continuation is exempt from the rate limit
  // `place` is that of a new call. Clients are told apart by `client`. Allocates nothing for one
  // who is known.
  Decision Admit(absl::string_view client, Place& place, Cost cost = Cost::kNewCall);

  size_t known_clients() const;  // for tests: memory stays bounded

 private:
  struct Client {
    uint32_t calls = 0;
    double credit = 0;  // calls that may come now
    std::chrono::steady_clock::time_point counted_at{};
  };

  void Leave(uint64_t client);
  bool IsIdle(const Client& client) const;
  void ForgetIdle();

  mutable std::mutex mutex_;
  // Guarded by mutex_.
  ClientLimit limit_;
  const Clock clock_;
  memory::FlatMap<uint64_t, Client> clients_;  // by the hash of their name
  size_t forget_at_ = 1024;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CLIENT_LIMITS_H_
