// Measures the leader's CPU use while idle node agents keep their leases.
//
// Three blixardd processes serve plaintext gRPC on loopback. Each node has its own connection,
// keeps a long poll open and sends four heartbeats per lease, evenly spread so that none are
// batched. The baseline sends gRPC health checks over the same connections at the same rate.
// Then the agents move to the two followers, which relay their heartbeats.
#include <glog/logging.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "bench/cpu_time.h"
#include "bench/result.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/descriptor_limit.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/net/channel.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace {

using Clock = std::chrono::steady_clock;
using google::protobuf::Message;

constexpr uint32_t kPollSeconds = 20;  // as blixard-agent
constexpr int kMaxSetupCalls = 128;

struct Agent {
  std::string node{};
  std::shared_ptr<grpc::Channel> channel{};
  uint64_t incarnation = 0;
};

struct Call {
  std::string path;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<Message>> reader;
  grpc::Status status;
  std::function<void()> done;
};

// One thread and a completion queue, so that the load leaves CPU time for the replicas.
class Fleet {
 public:
  Fleet(const std::string& leader, size_t nodes) : agents_(nodes) {
    for (size_t i = 0; i < nodes; ++i) {
      agents_[i] = {absl::StrCat("node-", i), MakeChannel(leader, Proxy::kNever, {})};
    }
  }

  // An open poll stays where it is until it ends.
  void MoveTo(absl::Span<const std::string> replicas) {
    for (size_t i = 0; i < agents_.size(); ++i)
      agents_[i].channel = MakeChannel(replicas[i % replicas.size()], Proxy::kNever, {});
  }

  void Register() {
    ForAll([this](Agent& agent) {
      v1::RegisterHostRequest request;
      request.set_node(agent.node);
      request.mutable_capacity()->set_vcpu_milli(48'000);
      request.mutable_capacity()->set_memory_mib(768 << 10);
      Send(agent, request, [](const auto&) {});
    });
  }

  void Join() {
    ForAll([this](Agent& agent) {
      v1::JoinNodeRequest request;
      request.set_node(agent.node);
      Send(agent, request,
           [&agent](const auto& joined) { agent.incarnation = joined.incarnation(); });
    });
  }

  // Only the method differs from a heartbeat: an empty message is a valid health check.
  void CheckHealth(const Agent& agent) {
    Send(agent, v1::HeartbeatRequest(), [](const auto&) {}, "/grpc.health.v1.Health/Check");
  }

  void Heartbeat(const Agent& agent) {
    v1::HeartbeatRequest request;
    request.set_node(agent.node);
    request.set_incarnation(agent.incarnation);
    Send(agent, request, [](const auto&) {});
  }

  // The first waits are staggered, so that the polls expire evenly from the start.
  void Poll(const Agent& agent, uint64_t version = 0, uint32_t seconds = 0) {
    v1::ListAssignmentsRequest request;
    request.set_node(agent.node);
    request.set_incarnation(agent.incarnation);
    request.set_known_version(version);
    request.set_wait_seconds(seconds);
    const auto next =
        static_cast<uint32_t>(version == 0 ? 1 + agent.incarnation % kPollSeconds : kPollSeconds);
    Send(agent, request,
         [this, &agent, next](const auto& listed) { Poll(agent, listed.version(), next); });
  }

  // Calls `send` for each agent, evenly spread over `interval`.
  void Round(Clock::duration interval, absl::FunctionRef<void(const Agent&)> send) {
    Clock::time_point next = Clock::now();
    for (const Agent& agent : agents_) {
      send(agent);
      next += interval / static_cast<int64_t>(agents_.size());
      while (CompleteOne(next - Clock::now())) {
      }
    }
  }

  void AwaitAtMost(int calls) {
    while (open_ > calls) CompleteOne(std::chrono::seconds(1));
  }
  int errors() const { return errors_; }

 private:
  template <class Request, class Done>
  void Send(const Agent& agent, const Request& request, Done done,
            const char* path = internal::OperationsMethod<Request>::kPath) {
    absl::Duration timeout = ClientOptions().attempt_timeout;
    if constexpr (requires { request.wait_seconds(); })
      timeout += absl::Seconds(request.wait_seconds());
    const auto response = std::make_shared<OperationsClient::ResponseTo<Request>>();
    auto* const call = new Call;
    call->path = path;
    call->done = [done, response] { done(*response); };
    call->context.set_deadline(absl::ToChronoTime(absl::Now() + timeout));
    call->reader = grpc::TemplatedGenericStub<Message, Message>(agent.channel)
                       .PrepareUnaryCall(&call->context, call->path, request, &queue_);
    call->reader->StartCall();
    call->reader->Finish(response.get(), &call->status, call);
    ++open_;
  }

  // Returns false if no call ends within `wait`.
  bool CompleteOne(Clock::duration wait) {
    void* tag = nullptr;
    bool ok = false;
    const auto deadline = absl::ToChronoTime(absl::Now() + absl::FromChrono(wait));
    if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return false;
    const std::unique_ptr<Call> call(static_cast<Call*>(tag));
    --open_;
    if (call->status.ok()) {
      call->done();
    } else {
      ++errors_;
    }
    return true;
  }

  void ForAll(absl::FunctionRef<void(Agent&)> send) {
    for (Agent& agent : agents_) {
      AwaitAtMost(kMaxSetupCalls);
      send(agent);
    }
    AwaitAtMost(0);
    CHECK_EQ(errors(), 0) << "setup failed; each node needs a file descriptor (ulimit -Hn)";
  }

  grpc::CompletionQueue queue_;
  std::vector<Agent> agents_;
  int open_ = 0;
  int errors_ = 0;
};

// Divides by the planned time, so that a load that falls behind cannot improve the result.
double CoresDuring(pid_t process, Clock::duration planned, absl::FunctionRef<void()> load) {
  const double before = bench::CpuSecondsOfProcess(process);
  load();
  return (bench::CpuSecondsOfProcess(process) - before) /
         std::chrono::duration<double>(planned).count();
}

std::vector<bench::Result> Run(const DevClusterOptions& options, size_t nodes, int rounds) {
  RaiseDescriptorLimit();
  const auto cluster = DevCluster::Start(options, nullptr).value();
  std::vector<std::string> endpoints;
  for (const DevCluster::Member& member : cluster->members()) {
    endpoints.push_back(member.address);
    cluster->Signal(member.id, SIGKILL);
    cluster->Wait(member.id, absl::InfiniteDuration());
    // All nodes share one address here, and so one client's limit.
    CHECK(
        cluster->Restart(member.id, {"--max-connections=1000000", "--client-calls=1000000"}).ok());
  }
  const auto client = PlacementClient::Create({.endpoints = endpoints}).value();
  OperationsClient operations(*client);
  CHECK(operations.Ask(v1::UpdateSettingsRequest()).ok());  // waits for the feature level
  CHECK(MembershipClient(endpoints, absl::Seconds(30)).Transfer(1).ok());
  const DevCluster::Member leader = cluster->members().front();
  const auto read = [&] { return operations.Ask(v1::GetSettingsRequest()).value(); };
  const auto interval = std::chrono::milliseconds(250) * read().settings().lease_seconds();

  Fleet fleet(leader.address, nodes);
  std::cerr << "heartbeats: registering " << nodes << " nodes\n";
  const double idle =
      CoresDuring(leader.pid, interval, [&] { absl::SleepFor(absl::FromChrono(interval)); });
  fleet.Register();
  const double baseline = CoresDuring(leader.pid, interval, [&] {
    fleet.Round(interval, [&](const Agent& agent) { fleet.CheckHealth(agent); });
  });
  std::cerr << "heartbeats: joining\n";
  fleet.Join();
  fleet.Round(interval, [&](const Agent& agent) {
    fleet.Heartbeat(agent);
    fleet.Poll(agent);
  });
  std::cerr << "heartbeats: measuring\n";
  const uint64_t first_index = read().applied_index();
  // Five rounds outlast a lease, so that lost heartbeats would show as a log entry.
  const auto beat = [&](int times) {
    for (int i = 0; i < times; ++i)
      fleet.Round(interval, [&](const Agent& agent) { fleet.Heartbeat(agent); });
  };
  const double cores = CoresDuring(leader.pid, rounds * interval, [&] { beat(rounds); });
  std::cerr << "heartbeats: moving to the followers\n";
  fleet.MoveTo(absl::MakeSpan(endpoints).subspan(1));
  beat(3);  // outlasts the open polls
  const double relayed = CoresDuring(leader.pid, rounds * interval, [&] { beat(rounds); });
  const double relayed_us = (relayed - idle) * 1e6 / static_cast<double>(nodes);
  const auto errors = static_cast<double>(fleet.errors());
  const auto entries = static_cast<double>(read().applied_index() - first_index);
  std::cerr << "heartbeats: stopping\n";
  cluster->Stop();
  fleet.AwaitAtMost(0);
  const std::string subject = absl::StrCat("heartbeats of ", nodes, " nodes, ");
  return {{.group = "operations",
           .subject = subject + "leader CPU",
           .value = cores,
           .unit = "cores",
           .peer = "gRPC health checks",
           .peer_value = baseline,
           .ratio = baseline / cores},
          {.group = "operations",
           .subject = subject + "leader CPU per agent on a follower",
           .value = relayed_us,
           .unit = "us/s",
           .peer = "on the leader",
           .peer_value = (cores - idle) * 1e6 / static_cast<double>(nodes),
           .ratio = (cores - idle) / (relayed - idle)},
          {.group = "operations",
           .subject = subject + "log entries",
           .value = entries,
           .target = "0",
           .reached = entries == 0},
          {.group = "operations",
           .subject = subject + "failed calls",
           .value = errors,
           .target = "0",
           .reached = errors == 0}};
}

}  // namespace
}  // namespace blixard::rpc

int main(int argc, char** argv) {
  CLI::App app("CPU use of the leader while idle node agents send heartbeats");
  std::string output = "text";
  bool quick = false;
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "1,000 nodes instead of 10,000, for one interval");
  CLI11_PARSE(app, argc, argv);
  namespace fs = std::filesystem;
  const fs::path data = fs::temp_directory_path() / absl::StrCat("blixard-heartbeats-", getpid());
  const fs::path program = fs::path(argv[0]).parent_path() / "../../rpc/daemon/blixardd";
  const auto results = blixard::rpc::Run({.data_directory = data, .program = program},
                                         quick ? 1000 : 10'000, quick ? 1 : 5);
  fs::remove_all(data);
  (output == "json" ? blixard::bench::PrintJson : blixard::bench::PrintText)(results, stdout);
  return 0;
}
