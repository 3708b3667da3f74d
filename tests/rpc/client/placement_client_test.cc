// The client against servers that answer as they are told to.
#include "rpc/client/placement_client.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/level_error.h"
#include "rpc/client/write_outcome.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;

const grpc::Status kUnavailable(grpc::StatusCode::UNAVAILABLE, "an election");

// A replica that gives these answers in turn, the last one again and again, and remembers who
// asked.
class PlayedReplica : public v1::Placement::Service {
 public:
  PlayedReplica() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
    address_ = absl::StrCat("127.0.0.1:", port);
  }
  ~PlayedReplica() override { server_->Shutdown(); }

  const std::string& address() const { return address_; }
  void Answer(std::deque<grpc::Status> answers) {
    std::lock_guard lock(mutex_);
    answers_ = std::move(answers);
  }
  std::vector<std::string> asked() {
    std::lock_guard lock(mutex_);
    return asked_;
  }

  // Reports these levels in turn, the last one again and again. Without any, it lacks the method.
  void Report(std::deque<uint32_t> levels) {
    std::lock_guard lock(mutex_);
    levels_ = std::move(levels);
  }
  std::vector<v1::Consistency> probes() {
    std::lock_guard lock(mutex_);
    return probes_;
  }

  grpc::Status GetFeatureLevel(grpc::ServerContext*, const v1::GetFeatureLevelRequest* request,
                               v1::GetFeatureLevelResponse* response) override {
    std::lock_guard lock(mutex_);
    if (levels_.empty()) return {grpc::StatusCode::UNIMPLEMENTED, ""};
    probes_.push_back(request->consistency());
    response->set_feature_level(levels_.front());
    if (levels_.size() > 1) levels_.pop_front();
    return grpc::Status::OK;
  }
  grpc::Status CreateVm(grpc::ServerContext*, const v1::CreateVmRequest* request,
                        v1::CreateVmResponse* response) override {
    response->mutable_placement()->set_vm_id(7);
    return Take(request->request_id().SerializeAsString());
  }
  grpc::Status GetVm(grpc::ServerContext*, const v1::GetVmRequest* request,
                     v1::GetVmResponse* response) override {
    response->set_applied_index(9);
    return Take(request->name());
  }

 private:
  grpc::Status Take(std::string who) {
    std::lock_guard lock(mutex_);
    asked_.push_back(std::move(who));
    grpc::Status answer = answers_.front();
    if (answers_.size() > 1) answers_.pop_front();
    return answer;
  }

  std::unique_ptr<grpc::Server> server_;
  std::string address_;
  std::mutex mutex_;
  std::deque<grpc::Status> answers_ = {grpc::Status::OK};  // guarded by mutex_
  std::vector<std::string> asked_;                         // guarded by mutex_
  std::deque<uint32_t> levels_ = {kOldestClusterLevel};    // guarded by mutex_
  std::vector<v1::Consistency> probes_;                    // guarded by mutex_
};

class PlacementClientTest : public ::testing::Test {
 protected:
  std::unique_ptr<PlacementClient> Connect(absl::Duration call_timeout) {
    auto client = PlacementClient::Create({.endpoints = {first_.address(), second_.address()},
                                           .attempt_timeout = absl::Minutes(1),
                                           .call_timeout = call_timeout,
                                           .retry_pause = absl::Milliseconds(1)});
    EXPECT_TRUE(client.ok()) << client.status();
    return *std::move(client);
  }

  // Runs `call` with a timeout that doubles until the second replica gets two of its attempts.
  absl::Status TimeOut(const auto& call) {
    for (absl::Duration timeout = absl::Milliseconds(200);; timeout *= 2) {
      const size_t before = second_.asked().size();
      absl::Status status = call(*Connect(timeout)).status();
      if (second_.asked().size() > before + 1) return status;
      if (timeout > absl::Seconds(10)) return absl::InternalError("too few attempts");
    }
  }

  grpc::Status ToSecond() const {
    v1::NotLeader not_leader;
    not_leader.set_leader_id(2);
    not_leader.set_leader_address(second_.address());
    return NotLeaderStatus(not_leader);
  }

  PlayedReplica first_;
  PlayedReplica second_;
};

constexpr absl::Duration kLong = absl::Seconds(60);

TEST_F(PlacementClientTest, AChangeIsRepeatedUnderItsRequestIdAcrossLeaders) {
  const grpc::Status broken(grpc::StatusCode::UNKNOWN, "a connection that broke");
  first_.Answer({ToSecond(), grpc::Status::OK});
  second_.Answer({kUnavailable, ToSecond(), broken, grpc::Status::OK});
  const auto client = Connect(kLong);
  const auto answer = client->CreateVm(v1::CreateVmRequest());
  ASSERT_TRUE(answer.ok()) << answer.status();
  std::vector<std::string> asked = first_.asked();
  for (const std::string& id : second_.asked()) asked.push_back(id);
  EXPECT_GE(asked.size(), 3u);
  for (const std::string& id : asked) EXPECT_EQ(id, asked[0]);
  EXPECT_GE(client->counters().redirects, 1u);
  ASSERT_TRUE(client->CreateVm(v1::CreateVmRequest()).ok());
  EXPECT_NE((first_.asked().size() > 1 ? first_ : second_).asked().back(), asked[0])
      << "the next call is another request";
}

TEST_F(PlacementClientTest, ChangesTellWhatWasAnsweredAndForHowLongTheyAreRepeated) {
  const auto client = Connect(kLong);
  for (uint64_t call = 1; call <= 3; ++call) {
    ASSERT_TRUE(client->CreateVm(v1::CreateVmRequest()).ok());
    v1::RequestId id;
    ASSERT_TRUE(id.ParseFromString(first_.asked().back()));
    EXPECT_EQ(id.sequence(), call);
    EXPECT_EQ(id.answered_through(), call - 1);
    EXPECT_GE(id.repeat_seconds(), 60u);
    EXPECT_LE(id.repeat_seconds(), 62u);
  }
}

TEST_F(PlacementClientTest, AChangeIsNeverRepeatedForLongerThanItIsRemembered) {
  const auto client = Connect(absl::InfiniteDuration());
  ASSERT_TRUE(client->CreateVm(v1::CreateVmRequest()).ok());
  v1::RequestId id;
  ASSERT_TRUE(id.ParseFromString(first_.asked().back()));
  EXPECT_EQ(id.repeat_seconds(), 3600u);
}

TEST_F(PlacementClientTest, WhatIsRefusedForGoodIsNotRepeated) {
  first_.Answer({{grpc::StatusCode::INVALID_ARGUMENT, "name: want one"}});
  const auto client = Connect(kLong);
  const auto answer = client->CreateVm(v1::CreateVmRequest());
  EXPECT_TRUE(absl::IsInvalidArgument(answer.status())) << answer.status();
  EXPECT_EQ(client->counters().attempts, 1u);
}

TEST_F(PlacementClientTest, ACallEndsAtItsDeadlineAndSaysWhatIsKnown) {
  first_.Answer({kUnavailable});
  second_.Answer({kUnavailable});
  const absl::Status change =
      TimeOut([](PlacementClient& client) { return client.CreateVm(v1::CreateVmRequest()); });
  EXPECT_TRUE(absl::IsDeadlineExceeded(change)) << change;
  EXPECT_THAT(std::string(change.message()), HasSubstr("the outcome is unknown"));
  EXPECT_THAT(std::string(change.message()), HasSubstr("an election"));
  const absl::Status read =
      TimeOut([](PlacementClient& client) { return client.GetVm(v1::GetVmRequest()); });
  EXPECT_THAT(std::string(read.message()), HasSubstr("nothing was read"));
  EXPECT_GT(first_.asked().size(), 1u);
  EXPECT_GT(second_.asked().size(), 1u) << "both are asked in turn";
}

TEST_F(PlacementClientTest, AChangeThatWasRefusedEachTimeIsKnownNotToBeDone) {
  const grpc::Status full =
      BusyStatus("too many requests; nothing was done", absl::Milliseconds(1));
  first_.Answer({ToSecond()});
  second_.Answer({full});
  // A call that returns late was descheduled, so its deadline may have cut off an attempt.
  absl::StatusOr<v1::CreateVmResponse> refused;
  for (int run = 0; run < 5; ++run) {
    const absl::Time late = absl::Now() + absl::Milliseconds(2050);
    refused = Connect(absl::Seconds(2))->CreateVm(v1::CreateVmRequest());
    if (absl::Now() < late) break;
  }
  EXPECT_TRUE(absl::IsDeadlineExceeded(refused.status())) << refused.status();
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("so nothing was done"));

  const absl::Status unknown = TimeOut([&](PlacementClient& client) {
    second_.Answer({kUnavailable, full});  // the first attempt may have been executed
    return client.CreateVm(v1::CreateVmRequest());
  });
  EXPECT_THAT(std::string(unknown.message()), HasSubstr("the outcome is unknown"));
  EXPECT_THAT(unknown.ToString(), ::testing::Not(HasSubstr("nothing was done")));
}

TEST_F(PlacementClientTest, UnavailableLeavesTheOutcomeUnknownUnlessTheWriteWasNotExecuted) {
  WriteOutcome outcome;
  outcome.RecordAttempt(NotExecutedStatus("no leader"));
  EXPECT_FALSE(outcome.may_be_applied());
  outcome.RecordAttempt(kUnavailable);
  outcome.RecordAttempt(NotExecutedStatus("no leader"));
  EXPECT_TRUE(outcome.may_be_applied());
}

TEST_F(PlacementClientTest, AChangeThatReachedNobodyIsKnownNotToBeDone) {
  const auto client = PlacementClient::Create(
      {.endpoints = {"127.0.0.1:1"}, .call_timeout = absl::Milliseconds(200)});
  const auto change = (*client)->CreateVm(v1::CreateVmRequest());
  EXPECT_TRUE(absl::IsDeadlineExceeded(change.status())) << change.status();
  EXPECT_THAT(std::string(change.status().message()), HasSubstr("nothing was done"));
}

TEST_F(PlacementClientTest, AWriteWaitsForTheLevelAndLaterOnesDoNotAsk) {
  first_.Report({0, kOldestClusterLevel - 1, kOldestClusterLevel});
  const auto client = Connect(kLong);
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(client->CreateVm(v1::CreateVmRequest()).ok());
  EXPECT_EQ(first_.asked().size(), 2u);
  EXPECT_THAT(first_.probes(),
              ::testing::ElementsAre(v1::CONSISTENCY_STALE, v1::CONSISTENCY_LINEARIZABLE,
                                     v1::CONSISTENCY_LINEARIZABLE));
}

TEST_F(PlacementClientTest, AnOlderClusterGetsReadsButNoWrite) {
  first_.Report({0});
  second_.Report({0});
  const absl::Status write = Connect(absl::Seconds(2))->CreateVm(v1::CreateVmRequest()).status();
  EXPECT_TRUE(IsLevelTooLow(write)) << write;
  EXPECT_THAT(std::string(write.message()), HasSubstr("nothing was done"));
  EXPECT_THAT(std::string(write.message()),
              HasSubstr(absl::StrCat("needs feature level ", kOldestClusterLevel)));
  v1::GetVmRequest read;
  read.set_name("web");
  read.set_tenant("blue");
  EXPECT_TRUE(Connect(kLong)->GetVm(read).ok());
  EXPECT_EQ(first_.asked(), std::vector<std::string>{"web"});
}

TEST_F(PlacementClientTest, AReplicaThatLacksAMethodMustBeUpgraded) {
  first_.Report({});
  const auto client = Connect(kLong);
  v1::GetVmRequest read;
  read.set_tenant("blue");  // such a replica might ignore it
  for (const absl::Status& status :
       {client->CreateVm(v1::CreateVmRequest()).status(), client->GetVm(read).status(),
        client->Ask(v1::GetNodeRequest()).status()})
    EXPECT_THAT(std::string(status.message()), HasSubstr("upgrade every replica"));
  EXPECT_TRUE(first_.asked().empty());
}

TEST_F(PlacementClientTest, AReadGoesOnAtAnotherReplica) {
  first_.Answer({kUnavailable});
  const auto client = Connect(kLong);
  v1::GetVmRequest request;
  request.set_name("web");
  const auto answer = client->GetVm(request);
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->applied_index(), 9u);
  EXPECT_EQ(first_.asked().size(), 1u);
  EXPECT_EQ(second_.asked(), std::vector<std::string>{"web"});
}

}  // namespace
}  // namespace blixard::rpc
