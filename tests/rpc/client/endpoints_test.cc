#include "rpc/client/endpoints.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

TEST(EndpointsTest, TriesOneAfterTheOtherAndAroundAgain) {
  Endpoints endpoints({"a:1", "b:1"});
  EXPECT_EQ(endpoints.Leader()->address, "a:1");
  endpoints.TryNext(endpoints.Leader());
  EXPECT_EQ(endpoints.Leader()->address, "b:1");
  endpoints.TryNext(endpoints.Leader());
  EXPECT_EQ(endpoints.Leader()->address, "a:1");
}

TEST(EndpointsTest, SeededClientsSpreadEvenlyAndMoveOnlyToANewMember) {
  const std::vector<std::string> three = {"a:1", "b:1", "c:1"};
  const std::vector<std::string> four = {"a:1", "b:1", "c:1", "d:1"};
  std::map<std::string, int> first, after_loss_of_a, with_d;
  for (uint64_t seed = 0; seed < 600; ++seed) {
    Endpoints endpoints(three, {}, seed);
    const std::string home = endpoints.Leader()->address;
    ++first[home];
    endpoints.TryNext(endpoints.Leader());
    if (home == "a:1") ++after_loss_of_a[endpoints.Leader()->address];
    endpoints.FollowMembers(four);
    endpoints.PreferAmong(four);
    ++with_d[endpoints.Leader()->address];
    EXPECT_TRUE(endpoints.Leader()->address == home || endpoints.Leader()->address == "d:1");
  }
  // Each bound is more than six standard deviations below the mean.
  for (const std::string& address : three) EXPECT_GT(first[address], 125) << address;
  for (const char* address : {"b:1", "c:1"}) EXPECT_GT(after_loss_of_a[address], 40) << address;
  EXPECT_GT(with_d["d:1"], 80);
}

TEST(EndpointsTest, SeededClientStaysBehindItsLoadBalancer) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Endpoints endpoints({"balancer:1"}, {}, seed);
    endpoints.FollowMembers({"a:1", "b:1"});
    endpoints.PreferAmong({"a:1", "b:1"});
    EXPECT_EQ(endpoints.Leader()->address, "balancer:1");
  }
}

// Many calls fail at once when a leader dies; only the first of them may move on.
TEST(EndpointsTest, LateAnswersDoNotMoveOnAgain) {
  Endpoints endpoints({"a:1", "b:1", "c:1"});
  const Endpoints::Endpoint* const first = endpoints.Leader();
  endpoints.TryNext(first);
  endpoints.TryNext(first);
  EXPECT_EQ(endpoints.Leader()->address, "b:1");
  endpoints.FollowHint(first, "c:1");
  EXPECT_EQ(endpoints.Leader()->address, "b:1");
}

TEST(EndpointsTest, HintMayNameAnUnknownReplica) {
  Endpoints endpoints({"a:1"});
  endpoints.FollowHint(endpoints.Leader(), "new:1");
  EXPECT_EQ(endpoints.Leader()->address, "new:1");
  endpoints.TryNext(endpoints.Leader());
  EXPECT_EQ(endpoints.Leader()->address, "a:1");
}

TEST(EndpointsTest, MembersThatWereReplacedAreNotTriedAnyMore) {
  Endpoints endpoints({"a:1"});
  endpoints.FollowMembers({"a:1", "b:1", "c:1"});
  const auto round = [&] {
    std::vector<std::string> tried;
    for (int i = 0; i < 4; ++i) {
      endpoints.TryNext(endpoints.Leader());
      tried.push_back(endpoints.Leader()->address);
    }
    return tried;
  };
  EXPECT_EQ(round(), (std::vector<std::string>{"b:1", "c:1", "a:1", "b:1"}));
  endpoints.FollowMembers({"c:1", "d:1"});  // a was named by the caller: it may be an alias
  EXPECT_EQ(round(), (std::vector<std::string>{"c:1", "d:1", "a:1", "c:1"}));
  endpoints.FollowMembers({});
  EXPECT_EQ(round(), (std::vector<std::string>{"a:1", "a:1", "a:1", "a:1"}));
}

TEST(EndpointsTest, LearnsFromErrorsWhomToAsk) {
  using Meaning = Endpoints::Meaning;
  Endpoints endpoints({"a:1", "b:1", "c:1"});
  const auto learn = [&endpoints](const grpc::Status& error) {
    return endpoints.Learn(endpoints.Leader(), error);
  };
  v1::NotLeader hint;
  EXPECT_EQ(learn(NotLeaderStatus(hint)), Meaning::kNotLeading);
  EXPECT_EQ(endpoints.Leader()->address, "b:1");
  hint.set_leader_address("a:1");
  EXPECT_EQ(learn(NotLeaderStatus(hint)), Meaning::kRedirected);
  EXPECT_EQ(endpoints.Leader()->address, "a:1");
  EXPECT_EQ(learn({grpc::StatusCode::RESOURCE_EXHAUSTED, "queue"}), Meaning::kBusy);
  EXPECT_EQ(learn({grpc::StatusCode::INVALID_ARGUMENT, "name"}), Meaning::kFinal);
  EXPECT_EQ(learn({grpc::StatusCode::FAILED_PRECONDITION, "no hint"}), Meaning::kFinal);
  EXPECT_EQ(endpoints.Leader()->address, "a:1");
  EXPECT_EQ(learn({grpc::StatusCode::UNAVAILABLE, "gone"}), Meaning::kUnclear);
  EXPECT_EQ(endpoints.Leader()->address, "b:1");
}

TEST(EndpointsTest, AgentLeavesAReplicaThatKeepsFailingAndAvoidsIt) {
  const std::vector<std::string> members = {"a:1", "b:1", "c:1"};
  const auto at = [](int second) {
    return Endpoints::Clock::time_point(std::chrono::seconds(second));
  };
  for (const auto code : {grpc::RESOURCE_EXHAUSTED, grpc::UNAUTHENTICATED, grpc::INTERNAL}) {
    Endpoints endpoints(members, {}, /*seed=*/1);
    endpoints.FollowMembers(members);
    const Endpoints::Endpoint* const first = endpoints.Leader();
    endpoints.Learn(first, {code, ""}, at(0));
    endpoints.OnSuccess(first);
    endpoints.Learn(first, {code, ""}, at(5));
    EXPECT_EQ(endpoints.Leader(), first);
    endpoints.Learn(first, {code, ""}, at(6));
    endpoints.PreferAmong(members, at(7));
    EXPECT_NE(endpoints.Leader(), first);
    endpoints.PreferAmong(members, at(600));
    EXPECT_EQ(endpoints.Leader(), first);
  }
}

TEST(EndpointsTest, HintsDoNotGrowTheListForEver) {
  Endpoints endpoints({"a:1"});
  std::set<std::string> seen;
  for (int i = 0; i < 1000; ++i) {
    endpoints.FollowHint(endpoints.Leader(), absl::StrCat("hint", i, ":1"));
    seen.insert(endpoints.Leader()->address);
  }
  EXPECT_LE(seen.size(), 64u);
}

}  // namespace
}  // namespace blixard::rpc
