// The replicas a client knows, and which of them it takes for the leader.
#ifndef BLIXARD_RPC_CLIENT_ENDPOINTS_H_
#define BLIXARD_RPC_CLIENT_ENDPOINTS_H_

#include <grpcpp/support/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "rpc/client/handshake_check.h"
#include "rpc/client/last_answer.h"
#include "rpc/client/replica_stubs.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

// Thread-safe. Endpoints are only added, so pointers to them stay valid.
class Endpoints {
 public:
  using Clock = std::chrono::steady_clock;

  // How long an attempt waits for a name's first lookup, which then goes on in the background.
  static constexpr absl::Duration kLookupPatience = absl::Milliseconds(100);

  struct Endpoint {
    std::string address;
    std::unique_ptr<ReplicaStubs> stubs;
    // Whether it is worth a try: one that the caller named, or a member as of the last list.
    bool is_given = false;
    bool is_member = false;
    bool cannot_connect = false;                       // as of the latest error
    std::optional<Clock::time_point> failing_since{};  // without a success or a move
    Clock::time_point avoided_until{};                 // by PreferAmong
  };

  // At least one address. They are tried in their order, or with a `seed` in an order that is
  // random but stable as members come and go (rendezvous hashing).
  explicit Endpoints(const std::vector<std::string>& addresses, const TlsFiles& tls = {},
                     std::optional<uint64_t> seed = std::nullopt);

  // Where the next attempt goes.
  const Endpoint* Leader();

  // What an error means for the call that got it.
  enum class Meaning {
    kFinal,       // asking again gives the same
    kBusy,        // overloaded; retry at the same replica
    kRedirected,  // nothing was done; another replica leads
    kNotLeading,  // nothing was done; nobody knows who leads
    kUnclear      // whether anything was done is not known
  };
  static Meaning Classify(const grpc::Status& error);

  // `asked` ended an attempt with `error`. Unless that is final, Leader() is whom to ask next.
  // With a seed, errors of any kind that go on for a second also lead to the next endpoint.
  Meaning Learn(const Endpoint* asked, const grpc::Status& error,
                Clock::time_point now = Clock::now());
  void OnSuccess(const Endpoint* asked);

  // Call it after a failed attempt; it does not block. While no endpoint can be connected to, it
  // looks for a mismatch of the TLS settings, and notes one in `last_answer`. kUnavailable once
  // every endpoint is known to have one: retrying is pointless then.
  absl::Status CheckHandshakes(LastAnswer& last_answer);

  // `asked` said that `address` leads; unknown addresses are added. The bound keeps a confused
  // cluster from growing the list for ever: beyond, the hint counts as "not known".
  void FollowHint(const Endpoint* asked, const std::string& address);
  // The cluster's members as its leader lists them: new ones are added, and whoever was replaced is
  // not tried any more, unless the caller named it.
  void FollowMembers(const std::vector<std::string>& addresses);
  // Moves to the first of these members in this object's order, so that a member that is new or
  // back gets its share of the clients. Does nothing unless the caller has named a member: the
  // others may be behind a load balancer. Skips members that it has recently left after an error.
  void PreferAmong(const std::vector<std::string>& addresses, Clock::time_point now = Clock::now());
  // `asked` did not answer, or knew of no leader: try the next one, unless another call already
  // has.
  void TryNext(const Endpoint* asked);

 private:
  static constexpr size_t kMaxEndpoints = 64;

  // Returns whether to try the next endpoint.
  bool RecordFailure(const Endpoint* asked, const grpc::Status& error, Meaning meaning,
                     Clock::time_point now);
  Endpoint& Find(const Endpoint* asked);       // mutex_ held
  size_t FindOrAdd(const std::string& given);  // mutex_ held; list_.size() = no room

  uint64_t RankOf(size_t position) const;  // the lowest is tried first

  const std::optional<uint64_t> seed_;
  const TlsFiles tls_;
  HandshakeCheck handshakes_{tls_};
  std::mutex mutex_;
  std::deque<Endpoint> list_;  // guarded by mutex_
  size_t leader_ = 0;          // guarded by mutex_
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_ENDPOINTS_H_
