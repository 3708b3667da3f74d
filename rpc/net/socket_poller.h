// Waits for many sockets at once (epoll).
#ifndef BLIXARD_RPC_NET_SOCKET_POLLER_H_
#define BLIXARD_RPC_NET_SOCKET_POLLER_H_

#include <sys/epoll.h>

#include <chrono>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "rpc/net/spin_budget.h"

namespace blixard::rpc {

class SocketListener {
 public:
  virtual ~SocketListener() = default;
  // `events` as of epoll_wait. Called by the thread in SocketPoller::Wait.
  virtual void OnSocketEvents(uint32_t events) = 0;
};

// The `spin_limit` of a poller that always sleeps.
inline constexpr auto kNeverSpin = std::chrono::nanoseconds(0);

// One thread calls Wait; the rest may be called by any.
class SocketPoller {
 public:
  // `spin_limit`: how long a Wait may look before it sleeps, if that pays (SpinBudget).
  // kResourceExhausted where the process has no descriptors left.
  static absl::StatusOr<std::unique_ptr<SocketPoller>> Create(std::chrono::nanoseconds spin_limit);
  ~SocketPoller();
  SocketPoller(const SocketPoller&) = delete;
  SocketPoller& operator=(const SocketPoller&) = delete;

  // `listener` is not owned.
  void Add(int fd, uint32_t events, SocketListener& listener);
  void Change(int fd, uint32_t events, SocketListener& listener);
  // Call it before closing a descriptor, unless no Wait follows. Closing alone is not enough: epoll
  // reports a socket until its last copy is closed, and a child process has one until its exec.
  // Only for the thread that waits. The listener may still get an event of the current Wait.
  void Remove(int fd);

  // Tells listeners what happened, at once or as soon as something does, at most once per
  // descriptor; returns then, when woken, or after `timeout` (negative: never).
  void Wait(std::chrono::milliseconds timeout);

  // Ends the Wait under way, or else the next one.
  void Wake();

 private:
  static constexpr int kEventsPerWait = 64;

  explicit SocketPoller(std::chrono::nanoseconds spin_limit);

  void Control(int operation, int fd, uint32_t events, SocketListener* listener);
  int Spin();
  int Sleep(std::chrono::milliseconds timeout);
  void Tell(int count);

  const int epoll_;
  const int wake_;
  // Of the thread that waits.
  SpinBudget spin_budget_;
  epoll_event events_[kEventsPerWait];
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_SOCKET_POLLER_H_
