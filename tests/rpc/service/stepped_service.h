// The service's conversions, planner and state machine without Raft or gRPC, so that a test decides
// when entries are applied.
#ifndef BLIXARD_TESTS_RPC_SERVICE_STEPPED_SERVICE_H_
#define BLIXARD_TESTS_RPC_SERVICE_STEPPED_SERVICE_H_

#include <glog/logging.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "rpc/client/placement_client.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/placement_details.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

template <class Message>
Message Parsed(const std::string& text) {
  Message message;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

// Single-line text format, with maps in key order.
inline std::string Text(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  printer.PrintToString(message, &text);
  return text.substr(0, text.size() - 1);
}

class SteppedService : public testing::Test, public raft::OutcomeSink {
 protected:
  SteppedService() { planner_.BeginTerm({1}); }

  // Plans an entry and leaves it in flight.
  template <class Request>
  bool Plan(const std::string& text) {
    std::string body;
    scheduler::Request request;
    const auto message = Parsed<Request>(text);
    status_ = ToGrpcStatus(Convert(message, body, request));
    if (!status_.ok()) return false;
    if (request.id.client_id == 0) request.id = {.client_id = 99, .sequence = planned_.value + 1};
    request.scoped_client_id = scoped_client_id_;
    request_.clear();
    EncodeRequest(request, &request_);
    in_flight_.push_back(memory::BufferPool::Default().Acquire(1 << 16).value());
    planner_.Plan(++planned_, {request_}, in_flight_.back());
    return true;
  }

  // Also applies everything in flight, and sets status_.
  template <class Request>
  PlacementClient::ResponseTo<Request> Write(const std::string& text) {
    PlacementClient::ResponseTo<Request> response;
    if (!Plan<Request>(text)) return response;
    for (const memory::Buffer& entry : std::exchange(in_flight_, {})) {
      machine_.Apply({.term = {1}, .index = ++applied_}, entry.view(), *this);
    }
    const scheduler::Request request = scheduler::DecodeRequest(request_).value();
    status_ = Answer(outcome_, request, &response);
    if (status_.ok()) AddPlacementDetails(machine_, request, response);
    return response;
  }

  // The reason of the write's error, or "".
  template <class Request>
  std::string Try(const std::string& text) {
    Write<Request>(text);
    return status_.ok() ? "" : FindReason(status_);
  }

  template <class Request>
  void Must(const std::string& text) {
    Write<Request>(text);
    EXPECT_EQ(status_.error_message(), "") << text;
  }

  template <class Request>
  PlacementClient::ResponseTo<Request> Read(const std::string& text) {
    PlacementClient::ResponseTo<Request> response;
    EXPECT_EQ(AnswerRead(machine_, Parsed<Request>(text), &response).error_message(), "");
    return response;
  }

  void AddNode(const std::string& name, const std::string& traits = "") {
    Must<v1::RegisterNodeRequest>(
        "name: '" + name + "' capacity {vcpu_milli: 16 memory_mib: 16} traits {" + traits + "}");
  }
  static std::string Vm(const std::string& name, const std::string& more = "") {
    return "name: '" + name + "' resources {vcpu_milli: 4 memory_mib: 4} " + more;
  }
  v1::CreateVmResponse Create(const std::string& name, const std::string& more = "") {
    return Write<v1::CreateVmRequest>(Vm(name, more));
  }

  raft::LogClock::TimePoint now_;
  scheduler::PlacementStateMachine machine_{{}};
  scheduler::PlacementPlanner planner_{machine_, {.clock = [this] { return now_; }}};
  grpc::Status status_;
  uint64_t scoped_client_id_ = 0;

 private:
  void Set(size_t /*position*/, absl::string_view outcome) override {
    outcome_ = std::string(outcome);
  }

  raft::LogIndex planned_, applied_;
  std::vector<memory::Buffer> in_flight_;
  std::string request_, outcome_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_SERVICE_STEPPED_SERVICE_H_
