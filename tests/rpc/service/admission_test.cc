// Who gets in with certificate, token or neither, and how much of it, over real connections.
#include "rpc/service/admission.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/server/grpc_server.h"
#include "rpc/status/error_status.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;

// SHA-256 of "ann" and "bob".
constexpr char kTokens[] =
    "49915e0d7d4b402e3017d010bc1c0e83cac6c797d6c16e66340fe3268693a6a1 viewer ann\n"
    "81b637d8fcd2c6da6359e6963113a1170de795e4b725b84d1e0b4cfd9ec58ce9 viewer bob\n";

// Answers only when it is told to.
class SlowCluster {
 public:
  explicit SlowCluster(Admission& admission) : admission_(admission) {}

  void GetStatus(ServerCall& call, const v1::GetStatusRequest&, v1::ReplicaStatus&) {
    if (const grpc::Status admitted = admission_.Admit(call.context()); !admitted.ok()) {
      call.Finish(admitted);
      return;
    }
    const std::lock_guard lock(mutex_);
    waiting_.push_back(&call);
    changed_.notify_all();
  }

  void Await(size_t calls) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return waiting_.size() == calls; });
  }

  void AnswerAll(size_t calls) {
    Await(calls);
    const std::lock_guard lock(mutex_);
    for (ServerCall* call : waiting_) call->Finish(grpc::Status::OK);
    waiting_.clear();
  }

 private:
  Admission& admission_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<ServerCall*> waiting_;
};

class AdmissionTest : public ::testing::Test {
 protected:
  AdmissionTest() {
    std::ofstream(tokens_) << kTokens;
    auto tokens = AccessTokens::Open(tokens_);
    EXPECT_TRUE(tokens.ok()) << tokens.status();
    access_ = std::make_unique<Access>(authority_.path(), *std::move(tokens));
    admission_ = std::make_unique<Admission>(access_.get(), ClientLimit{.calls = 2});
    service_ = std::make_unique<SlowCluster>(*admission_);
    ServerTls tls = {.mode = TlsMode::kOnly,
                     .files = authority_.Issue("server", "IP:127.0.0.1"),
                     .peer_authority = authority_.path(),
                     .tokens = tokens_};
    tls.files.authority = authority_.path();
    ServiceMethods methods(v1::Cluster::service_full_name());
    methods.Add("GetStatus", *service_, &SlowCluster::GetStatus);
    auto server =
        GrpcServer::Start({.listen = port_.address(),
                           .port = TcpSocket::Port::kShared,
                           .tls = tls,
                           .hooks = {.check_access =
                                         [this](const CallOrigin& origin, const RequestHead& head) {
                                           return access_->Check(head.path(), origin.certificate,
                                                                 head.Find("authorization"));
                                         }}},
                          {methods});
    EXPECT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }

  // Of who has that token; empty: none.
  std::shared_ptr<grpc::Channel> Connect(const std::string& token) {
    TlsFiles files = {.authority = authority_.path()};
    if (!token.empty()) {
      files.token = absl::StrCat(directory_.path(), "/token-", token);
      std::ofstream(files.token) << token << "\n";
      EXPECT_TRUE(files.Validate().ok()) << files.Validate();
    }
    return MakeChannel(port_.address(), Proxy::kNever, files);
  }
  std::unique_ptr<v1::Cluster::Stub> Client(const std::string& token) {
    return v1::Cluster::NewStub(Connect(token));
  }

  static grpc::Status Ask(v1::Cluster::Stub& client) {
    grpc::ClientContext context;
    v1::ReplicaStatus answer;
    return client.GetStatus(&context, {}, &answer);
  }

  const VolatileDirectory directory_;
  const TestAuthority authority_{directory_.path(), "authority"};
  const std::string tokens_ = directory_.path() + "/tokens";
  const ReservedPort port_ = ReservedPort::Take().value();
  std::unique_ptr<Access> access_;
  std::unique_ptr<Admission> admission_;
  std::unique_ptr<SlowCluster> service_;
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(AdmissionTest, ATokenStandsInForACertificate) {
  const auto ann = Client("ann");
  auto answer = std::async(std::launch::async, [&] { return Ask(*ann); });
  service_->AnswerAll(1);
  EXPECT_TRUE(answer.get().ok());
  for (const char* token : {"", "nobody"}) {
    const grpc::Status refused = Ask(*Client(token));
    EXPECT_EQ(refused.error_code(), grpc::StatusCode::UNAUTHENTICATED) << refused.error_message();
  }
}

TEST_F(AdmissionTest, WhoAsksTooMuchLeavesTheOthersTheirShare) {
  const auto ann = Client("ann");
  const auto bob = Client("bob");
  std::vector<std::future<grpc::Status>> answers;
  for (v1::Cluster::Stub* client : {ann.get(), ann.get()}) {
    answers.push_back(std::async(std::launch::async, [client] { return Ask(*client); }));
  }
  service_->Await(2);
  const grpc::Status refused = Ask(*ann);
  EXPECT_EQ(refused.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_THAT(refused.error_message(),
              HasSubstr("client ann exceeded the limit of 2 calls in flight (--client-calls)"));
  EXPECT_GT(FindRetryDelay(refused), absl::ZeroDuration());
  answers.push_back(std::async(std::launch::async, [&] { return Ask(*bob); }));
  service_->AnswerAll(3);
  for (auto& answer : answers) EXPECT_TRUE(answer.get().ok());
}

// As grpcurl does, which asks for the newest reflection first.
TEST_F(AdmissionTest, ACallThatTheServerDoesNotKnowLeavesItWhole) {
  const auto stranger = v1::Membership::NewStub(Connect("ann"));
  for (int i = 0; i < 10; ++i) {
    grpc::ClientContext context;
    v1::ListMembersResponse answer;
    EXPECT_EQ(stranger->ListMembers(&context, {}, &answer).error_code(),
              grpc::StatusCode::UNIMPLEMENTED);
  }
  const auto ann = Client("ann");
  auto answer = std::async(std::launch::async, [&] { return Ask(*ann); });
  service_->AnswerAll(1);
  EXPECT_TRUE(answer.get().ok());
}

}  // namespace
}  // namespace blixard::rpc
