#include "rpc/server/server_thread.h"

#include <sys/epoll.h>

#include <algorithm>
#include <utility>

namespace blixard::rpc {
namespace {

constexpr auto kTickInterval = std::chrono::seconds(1);
// Timers scan all connections, so they run at most this often.
constexpr auto kTimerResolution = std::chrono::milliseconds(10);
constexpr int kRoundsAtOnce = 16;  // of what calls ask; then the sockets have their turn
// Expensive requests get this long, or the time of one, before the sockets are polled again.
constexpr auto kParseSlice = std::chrono::milliseconds(2);

thread_local const ServerThread* this_thread = nullptr;

}  // namespace

absl::StatusOr<std::unique_ptr<ServerThread>> ServerThread::Start(const CallRules& rules,
                                                                  ServerThread* peer_thread) {
  auto poller = SocketPoller::Create(kNeverSpin);
  if (!poller.ok()) return poller.status();
  return std::unique_ptr<ServerThread>(new ServerThread(rules, peer_thread, *std::move(poller)));
}

ServerThread::ServerThread(const CallRules& rules, ServerThread* peer_thread,
                           std::unique_ptr<SocketPoller> poller)
    : rules_(rules),
      peer_thread_(peer_thread),
      poller_(std::move(poller)),
      thread_([this] { Run(); }) {}

ServerThread::~ServerThread() {
  BeginStop(std::chrono::milliseconds(0));
  thread_.join();
  while (waking_.load() > 0) std::this_thread::yield();
}

void ServerThread::Take(NewConnection accepted) {
  Post([this, shared = std::make_shared<NewConnection>(std::move(accepted))] {
    if (cancel_at_.has_value()) return;
    Register(std::make_unique<Connection>(std::move(*shared), rules_, *this, active_));
  });
}

void ServerThread::Adopt(std::unique_ptr<Connection> connection) {
  Post([this, shared = std::make_shared<std::unique_ptr<Connection>>(std::move(connection))] {
    if (cancel_at_.has_value()) return;
    (*shared)->Attach(*this, active_);
    Register(std::move(*shared));
  });
}

void ServerThread::Register(std::unique_ptr<Connection> connection) {
  poller_->Add(connection->fd(), EPOLLIN, *connection);
  connections_.emplace(connection.get(), std::move(connection));
}

void ServerThread::Post(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  poller_->Wake();
}

void ServerThread::Submit(Call& call, const CallOps& ops) {
  if (ops.parses) return parse_queue_.push_back(&call);
  if (this_thread == this) has_own_asks_ = true;
  {
    const std::lock_guard lock(mutex_);
    asked_.push_back({&call, ops});
    if (this_thread == this || asked_.size() > 1) return;
    ++waking_;  // once the lock is released, the last call may end and the server stop
  }
  poller_->Wake();
  --waking_;
}

void ServerThread::Run() {
  this_thread = this;
  Clock::time_point now = Clock::now();
  while (true) {
    if (rules_.hooks.before_requests != nullptr) rules_.hooks.before_requests();
    poller_->Wait(PollTimeout(now));
    if (rules_.hooks.after_requests != nullptr) rules_.hooks.after_requests();
    for (int round = 0; round < kRoundsAtOnce; ++round) {
      const bool had_any = CarryOut();
      FlushAll();
      if (!had_any && !has_own_asks_) break;
    }
    if (!parse_queue_.empty()) ParseQueued();
    now = Clock::now();
    if (now >= std::max(next_timer_, timers_ran_at_ + kTimerResolution)) RunTimers(now);
    if (cancel_at_.has_value() && HasStopped(now)) return;
  }
}

void ServerThread::ParseQueued() {
  const Clock::time_point end = Clock::now() + kParseSlice;
  do {
    Call* const call = parse_queue_.front();
    parse_queue_.pop_front();
    call->Execute({.parses = true});
  } while (!parse_queue_.empty() && Clock::now() < end);
  FlushAll();
}

bool ServerThread::CarryOut() {
  std::vector<std::function<void()>> tasks;
  has_own_asks_ = false;
  {
    const std::lock_guard lock(mutex_);
    std::swap(carried_, asked_);
    if (!tasks_.empty()) std::swap(tasks, tasks_);
  }
  for (const std::function<void()>& task : tasks) task();
  for (const Asked& one : carried_) one.call->Execute(one.ops);
  const bool had_any = !carried_.empty() || !tasks.empty();
  carried_.clear();
  return had_any;
}

void ServerThread::FlushAll() {
  while (!active_.empty()) {
    Connection* const connection = active_.back();
    active_.pop_back();
    if (connection->awaits_peer_thread()) {
      connection->Detach(*poller_);
      peer_thread_->Adopt(std::move(connections_.extract(connection).mapped()));
    } else if (connection->Flush(*poller_)) {
      next_timer_ = std::min(next_timer_, connection->next_expiry());
    } else {
      poller_->Remove(connection->fd());
      connections_.erase(connection);
    }
  }
}

void ServerThread::RunTimers(Clock::time_point now) {
  const bool ticks = now >= tick_at_;
  if (ticks) {
    tick_at_ = now + kTickInterval;
    trimmer_.Tick(peer_thread_ == nullptr ? rules_.peer_memory : rules_.client_memory);
  }
  timers_ran_at_ = now;
  next_timer_ = tick_at_;
  for (const auto& [connection, owned] : connections_) {
    if (ticks) connection->Tick(now);
    connection->ExpireCalls(now);
    next_timer_ = std::min(next_timer_, connection->next_expiry());
  }
  FlushAll();
}

std::chrono::milliseconds ServerThread::PollTimeout(Clock::time_point now) const {
  if (has_own_asks_ || !parse_queue_.empty()) return std::chrono::milliseconds(0);
  if (cancel_at_.has_value()) return kTimerResolution;
  return std::max(std::chrono::ceil<std::chrono::milliseconds>(next_timer_ - now),
                  kTimerResolution);
}

void ServerThread::Drain() {
  Post([this] {
    tick_at_ = Clock::now() + kTickInterval;  // the next tick sends the final GOAWAY
    for (const auto& [connection, owned] : connections_) connection->AnnounceLeave();
  });
}

void ServerThread::BeginStop(std::chrono::milliseconds grace) {
  Post([this, cancel_at = Clock::now() + grace] {
    if (cancel_at_.has_value()) return;
    cancel_at_ = cancel_at;
    for (const auto& [connection, owned] : connections_) connection->Leave();
  });
}

bool ServerThread::HasStopped(Clock::time_point now) {
  if (now >= cancel_at_.value_or(now)) {
    for (const auto& [connection, owned] : connections_) poller_->Remove(connection->fd());
    connections_.clear();
  }
  return calls_ == 0 && connections_.empty();
}

}  // namespace blixard::rpc
