// Thousands of simulated node agents in one thread, each with its own mutual-TLS connection.
//
// They call as blixard-agent does: register, join and report, then a heartbeat four times per lease
// and a long poll of 20 s. An attempt may take 3 s. After any failure, an agent pauses for 0.2 to 2
// s and connects to the next replica in its own random order. They use nghttp2 directly, because
// 10,000 gRPC channels would leave the replicas no CPU time. Their first TLS messages are computed
// beforehand, so that they arrive at once.
#ifndef BLIXARD_BENCH_SERVICE_AGENT_FLEET_H_
#define BLIXARD_BENCH_SERVICE_AGENT_FLEET_H_

#include <openssl/ssl.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

class AgentFleet {
 public:
  using Clock = std::chrono::steady_clock;

  // All agents connect at once. They share the certificate, which needs the role operator.
  AgentFleet(const std::vector<std::string>& replicas, const TlsFiles& tls, size_t agents);
  ~AgentFleet();

  // The agents that have had a heartbeat acknowledged that they sent after `time`. Thread-safe.
  size_t CountHeardSince(Clock::time_point time) const;
  uint64_t connections() const { return connections_.load(); }  // completed handshakes

 private:
  class Agent;

  void Run(const std::stop_token& stop);

  std::vector<SocketAddress> replicas_;
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> tls_;
  const int epoll_;
  memory::SplitMix random_{1};
  std::vector<std::unique_ptr<Agent>> agents_;
  std::vector<Agent*> answered_;  // with an unread handshake message, the newest last
  std::atomic<uint64_t> connections_{0};
  std::jthread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_BENCH_SERVICE_AGENT_FLEET_H_
