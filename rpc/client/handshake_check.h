// Runs ProbeHandshake in the background, for callers that must not block.
#ifndef BLIXARD_RPC_CLIENT_HANDSHAKE_CHECK_H_
#define BLIXARD_RPC_CLIENT_HANDSHAKE_CHECK_H_

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "rpc/client/steady_timer.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

// Thread-safe.
class HandshakeCheck {
 public:
  explicit HandshakeCheck(TlsFiles tls) : tls_(std::move(tls)) {}
  HandshakeCheck(const HandshakeCheck&) = delete;
  HandshakeCheck& operator=(const HandshakeCheck&) = delete;
  ~HandshakeCheck();  // interrupts a probe, and waits for it

  // Returns the mismatches found in the last five seconds, by address. Once the latest result is
  // older than that, probes `addresses` again, one after the other.
  std::map<std::string, std::string> Poll(std::vector<std::string> addresses);

 private:
  void Probe(const std::vector<std::string>& addresses);

  const TlsFiles tls_;
  std::atomic<bool> stop_{false};
  std::mutex mutex_;
  // Guarded by mutex_.
  std::map<std::string, std::string> mismatches_;
  SteadyTime expires_at_;  // the maximum while a probe runs
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_HANDSHAKE_CHECK_H_
