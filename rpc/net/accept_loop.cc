#include "rpc/net/accept_loop.h"

#include <chrono>
#include <utility>

namespace blixard::rpc {
namespace {

constexpr auto kRetryInterval = std::chrono::milliseconds(50);
constexpr auto kForever = std::chrono::milliseconds(-1);

}  // namespace

AcceptLoop::AcceptLoop(std::vector<TcpSocket> listening, std::unique_ptr<SocketPoller> poller,
                       const std::function<void(TcpSocket)>& take)
    : listening_(std::move(listening)), poller_(std::move(poller)) {
  for (const TcpSocket& socket : listening_) {
    acceptors_.emplace_back(socket, *poller_, take).Begin();
  }
  thread_ = std::thread([this] { Run(); });
}

AcceptLoop::~AcceptLoop() {
  stop_.store(true, std::memory_order_release);
  poller_->Wake();
  thread_.join();
}

void AcceptLoop::Run() {
  while (!stop_.load(std::memory_order_acquire)) {
    const auto now = std::chrono::steady_clock::now();
    bool any_paused = false;
    for (Acceptor& acceptor : acceptors_) any_paused = acceptor.Resume(now) || any_paused;
    poller_->Wait(any_paused ? kRetryInterval : kForever);
  }
}

}  // namespace blixard::rpc
