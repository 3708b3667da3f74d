// Three real replicas, clients that take requests in text format, and a minimal node agent.
#ifndef BLIXARD_TESTS_RPC_OPERATIONS_OPERATIONS_CLUSTER_H_
#define BLIXARD_TESTS_RPC_OPERATIONS_OPERATIONS_CLUSTER_H_

#include <glog/logging.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {

template <class Message>
Message FromText(const std::string& text) {
  Message message;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

class TextClient {
 public:
  explicit TextClient(const ClientOptions& options)
      : placement_(PlacementClient::Create(options).value()) {}
  explicit TextClient(std::unique_ptr<PlacementClient> client) : placement_(std::move(client)) {}

  template <class Request>
  auto Try(const std::string& text) {
    if constexpr (requires { typename PlacementClient::ResponseTo<Request>; }) {
      return placement_->Ask(FromText<Request>(text));
    } else {
      return OperationsClient(*placement_).Ask(FromText<Request>(text));
    }
  }
  template <class Request>
  absl::StatusCode Code(const std::string& text) {
    return Try<Request>(text).status().code();
  }
  template <class Request>
  auto Do(const std::string& text) {
    auto response = Try<Request>(text);
    EXPECT_TRUE(response.ok()) << text << ": " << response.status();
    return response.value_or(typename decltype(response)::value_type());
  }

  PlacementClient& placement() { return *placement_; }

 private:
  const std::unique_ptr<PlacementClient> placement_;
};

// The guests of all fake hosts. Fails the test if one runs twice.
class FakeGuests {
 public:
  v1::VmState Apply(const std::string& node, const v1::Assignment& assignment);
  void PowerOff(const std::string& node);
  size_t CountOn(const std::string& node);

 private:
  std::mutex mutex_;
  std::map<uint64_t, std::string> hosts_;
};

// Registers a host of 8 vCPUs, joins, and follows its assignments until it is destroyed.
class FakeAgent {
 public:
  FakeAgent(const ClientOptions& options, std::string node, FakeGuests& guests);
  ~FakeAgent() { calls_.Cancel(); }

  uint64_t incarnation() const { return incarnation_; }

 private:
  template <class Request>
  Request Own() const {
    return FromText<Request>(absl::StrCat("node: '", node_, "' incarnation: ", incarnation_));
  }
  void Reconcile();

  TextClient client_;
  OperationsClient calls_{client_.placement()};
  const std::string node_;
  FakeGuests& guests_;
  uint64_t incarnation_ = 0;
  uint64_t version_ = 0;
  uint64_t sequence_ = 0;
  std::optional<RepeatingThread> heartbeats_;
  std::optional<RepeatingThread> reconciler_;
};

// Always with mutual TLS and the audit log.
class OperationsCluster : public ServiceCluster {
 protected:
  void StartEmpty();
  ClientOptions As(const std::string& role);
  ClientOptions With(const TlsFiles& tls) const;
  void StartAgent(const std::string& node);
  void AddOwnedNode(const std::string& node);
  void RunVm(const std::string& name, const std::string& node);

  v1::Vm VmOf(const std::string& name);
  v1::Node NodeOf(const std::string& name);
  bool ComesToRun(const std::string& name, const std::string& node);
  bool Reaches(const std::string& node, v1::NodeStatus::State state);
  bool Succeeds(const v1::OperationResponse& started);

  std::optional<TextClient> operator_;
  FakeGuests guests_;
  std::map<std::string, FakeAgent> agents_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_OPERATIONS_OPERATIONS_CLUSTER_H_
