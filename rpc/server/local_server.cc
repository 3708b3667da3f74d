#include "rpc/server/local_server.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/server/message_reader.h"

namespace blixard::rpc {
namespace {

constexpr size_t kKeptBufferBytes = size_t{64} << 10;

// As in the header grpc-timeout, whose number has at most eight digits.
std::string FormatTimeout(std::chrono::nanoseconds left) {
  const int64_t milliseconds =
      std::max<int64_t>(std::chrono::ceil<std::chrono::milliseconds>(left).count(), 1);
  return absl::StrCat(std::min<int64_t>(milliseconds, 99'999'999), "m");
}

}  // namespace

// Stands in for the HTTP/2 stream of one call.
struct LocalServer::Exchange final : CallWire {
  explicit Exchange(LocalServer& server) : server(server) {}

  void Send(Call& /*call*/) override { server.to_flush_.push_back(this); }
  void OpenWindow(int32_t /*stream*/, size_t /*bytes*/) override {}

  LocalServer& server;
  LocalCall* client = nullptr;  // null while it is unused
  Call* call = nullptr;         // null until LocalCall::not_before
};

LocalServer::LocalServer(const CallRules& rules, CallOrigin origin)
    : rules_(rules),
      origin_(std::make_shared<CallOrigin>(std::move(origin))),
      account_(std::make_shared<MemoryAccount>(rules.client_memory)) {}

LocalServer::~LocalServer() { Stop(); }

// These notify under the lock, because the server may be destroyed as soon as it is released.
bool LocalServer::Start(LocalCall& call) {
  const std::lock_guard lock(mutex_);
  if (incoming_.stops) return false;
  if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
  incoming_.started.push_back(&call);
  changed_.notify_one();
  return true;
}

void LocalServer::Wake() {
  const std::lock_guard lock(mutex_);
  incoming_.is_woken = true;
  changed_.notify_one();
}

void LocalServer::Submit(Call& call, const CallOps& ops) {
  const std::lock_guard lock(mutex_);
  incoming_.ops.emplace_back(&call, ops);
  changed_.notify_one();
}

void LocalServer::BeginStop() {
  const std::lock_guard lock(mutex_);
  incoming_.stops = true;
  incoming_.is_woken = true;
  changed_.notify_one();
}

void LocalServer::Stop() {
  BeginStop();
  if (thread_.joinable()) thread_.join();
}

void LocalServer::Run() {
  while (!current_.stops || calls_ > 0) {
    {
      std::unique_lock lock(mutex_);
      changed_.wait_until(
          lock, std::min(next_sweep_, Clock::now() + std::chrono::hours(1)), [this] {
            return !incoming_.started.empty() || !incoming_.ops.empty() || incoming_.is_woken;
          });
      std::swap(current_, incoming_);
      incoming_.stops = current_.stops;
    }
    if (rules_.hooks.before_requests != nullptr) rules_.hooks.before_requests();
    for (LocalCall* client : current_.started) Accept(*client);
    if (rules_.hooks.after_requests != nullptr) rules_.hooks.after_requests();
    for (const auto& [call, ops] : current_.ops) call->Execute(ops);
    for (size_t i = 0; i < to_flush_.size(); ++i) Flush(*to_flush_[i]);  // it may grow meanwhile
    to_flush_.clear();
    if (current_.is_woken || current_.stops || Clock::now() >= next_sweep_) Sweep();
    current_.started.clear();
    current_.ops.clear();
    current_.is_woken = false;
  }
}

void LocalServer::Accept(LocalCall& client) {
  if (unused_.empty())
    unused_.push_back(exchanges_.emplace_back(std::make_unique<Exchange>(*this)).get());
  Exchange& exchange = *unused_.back();
  unused_.pop_back();
  exchange.client = &client;
  if (client.IsCancelled() || current_.stops || client.not_before > Clock::now()) {
    next_sweep_ = std::min(next_sweep_, client.IsCancelled() ? Clock::now() : client.not_before);
    return;
  }
  Begin(exchange);
}

// Ends nothing, so that no callback of the client runs while requests are being gathered.
void LocalServer::Begin(Exchange& exchange) {
  const LocalCall& client = *exchange.client;
  next_sweep_ = std::min(next_sweep_, client.deadline);
  head_.Clear();
  head_.Add(":path", client.path);
  if (client.deadline != Clock::time_point::max())
    head_.Add("grpc-timeout", FormatTimeout(client.deadline - Clock::now()));
  const Method& method = *rules_.methods.at(client.path);
  Call& call = *method.make_call();
  exchange.call = &call;
  call.Start({.thread = *this,
              .wire = exchange,
              .stream = 0,
              .origin = origin_,
              .head = head_,
              .account = account_,
              .rules = rules_,
              .counter = method.counter.get()});
  call.ReceiveOnly(client.request);
}

void LocalServer::Flush(Exchange& exchange) {
  if (exchange.call == nullptr) return;
  Call& call = *exchange.call;
  if (call.has_output() && exchange.client->IsReadyForResponse()) {
    buffer_.resize(call.output_bytes());
    call.TakeOutput(reinterpret_cast<uint8_t*>(buffer_.data()), buffer_.size());
    exchange.client->OnResponse(absl::string_view(buffer_).substr(MessageReader::kPrefixBytes));
    if (buffer_.capacity() > kKeptBufferBytes) std::string().swap(buffer_);
  }
  if (call.has_ended() && !call.has_output()) End(exchange, grpc::Status(call.status()));
}

// Calls end long before their deadline, so this scan is rare.
void LocalServer::Sweep() {
  const Clock::time_point now = Clock::now();
  next_sweep_ = Clock::time_point::max();
  for (const std::unique_ptr<Exchange>& exchange : exchanges_) {
    const LocalCall* const client = exchange->client;
    if (client == nullptr) continue;
    if (current_.stops) {
      End(*exchange, {grpc::StatusCode::UNAVAILABLE, "the service is stopping"});
    } else if (client->IsCancelled()) {
      End(*exchange, grpc::Status::CANCELLED);
    } else if (now >= client->deadline) {
      End(*exchange, {grpc::StatusCode::DEADLINE_EXCEEDED, "deadline exceeded"});
    } else if (now < client->not_before) {
      next_sweep_ = std::min(next_sweep_, client->not_before);
    } else {
      next_sweep_ = std::min(next_sweep_, client->deadline);
      if (exchange->call == nullptr) Begin(*exchange);
      Flush(*exchange);
    }
  }
}

void LocalServer::End(Exchange& exchange, const grpc::Status& status) {
  if (exchange.call != nullptr) std::exchange(exchange.call, nullptr)->Close();
  unused_.push_back(&exchange);
  std::exchange(exchange.client, nullptr)->OnEnd(status);
}

}  // namespace blixard::rpc
