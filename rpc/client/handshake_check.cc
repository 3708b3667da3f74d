#include "rpc/client/handshake_check.h"

#include <chrono>
#include <system_error>

#include "absl/time/time.h"
#include "rpc/client/handshake_probe.h"

namespace blixard::rpc {
namespace {

// Also limits the handshakes that probes add to a cluster in trouble.
constexpr absl::Duration kProbeResultLifetime = absl::Seconds(5);

}  // namespace

HandshakeCheck::~HandshakeCheck() {
  stop_.store(true);
  if (thread_.joinable()) thread_.join();
}

std::map<std::string, std::string> HandshakeCheck::Poll(std::vector<std::string> addresses) {
  const std::lock_guard lock(mutex_);
  if (std::chrono::steady_clock::now() < expires_at_) return mismatches_;
  if (thread_.joinable()) thread_.join();  // it has published its result
  mismatches_.clear();
  try {
    thread_ = std::thread([this, addresses = std::move(addresses)] { Probe(addresses); });
    expires_at_ = SteadyTime::max();
  } catch (const std::system_error&) {
    expires_at_ = After(kProbeResultLifetime);  // the caller just keeps retrying
  }
  return {};
}

void HandshakeCheck::Probe(const std::vector<std::string>& addresses) {
  std::map<std::string, std::string> found;
  for (const std::string& address : addresses) {
    if (stop_.load()) break;
    std::string reason = ProbeHandshake(address, tls_, stop_);
    if (!reason.empty()) found[address] = std::move(reason);
  }
  const std::lock_guard lock(mutex_);
  mismatches_ = std::move(found);
  expires_at_ = After(kProbeResultLifetime);
}

}  // namespace blixard::rpc
