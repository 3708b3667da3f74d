#include "rpc/transport/peer_addresses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

namespace blixard::rpc {
namespace {

using raft::Configuration;
using raft::ReplicaId;
using Peer = PeerAddresses::Peer;
using Peers = std::map<ReplicaId, Peer>;

constexpr ReplicaId kSelf{1}, kTwo{2}, kThree{3}, kFour{4};

PeerAddresses Given() { return {kSelf, {{kSelf, "a:1"}, {kTwo, "b:2"}, {kThree, "c:3"}}}; }

TEST(CheckAddressesTest, EveryReplicaHasOneOfItsOwnWhereOthersReachIt) {
  EXPECT_TRUE(CheckAddresses({{kSelf, "a:1"}, {kTwo, "a:2"}}).ok());
  EXPECT_TRUE(CheckAddresses({{kSelf, "0.0.0.0:1"}}).ok()) << "it is alone";
  for (const auto& [bad, reason] : {std::pair("", "want"),
                                    {"b", "want"},
                                    {"0.0.0.0:1", "wildcard"},
                                    {"a:1", "used by peer 1"},
                                    {"http://A:1", "used by peer 1"}}) {
    const absl::Status status = CheckAddresses({{kSelf, "a:1"}, {kTwo, bad}});
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << bad;
    EXPECT_THAT(std::string(status.message()), ::testing::StartsWith("peer 2: "));
    EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr(reason));
  }
}

TEST(CheckAddressesTest, OnePlaceMayHaveTwoNames) {
  const auto check = [](const char* one, const char* two) {
    return CheckAddresses({{kSelf, one}, {kTwo, two}});
  };
  EXPECT_EQ(check("127.0.0.1:1", "localhost:1").message(),
            "peer 2: address localhost:1 is already used by peer 1");
  EXPECT_FALSE(check("localhost:1", "[::1]:1").ok());
  EXPECT_TRUE(check("127.0.0.1:1", "localhost:2").ok());
  EXPECT_TRUE(check("127.0.0.1:1", "[::1]:1").ok()) << "two sockets";
}

TEST(CheckPeersTest, OwnAddressIsNoPeersAndAnUnknownOneMayBeToldLater) {
  EXPECT_TRUE(CheckPeers(kSelf, {{kSelf, "0.0.0.0:0"}, {kTwo, ""}, {kThree, "c:3"}}).ok());
  EXPECT_FALSE(CheckPeers(kSelf, {{kSelf, "a:1"}, {kTwo, "0.0.0.0:0"}, {kThree, "c:3"}}).ok());
  EXPECT_FALSE(CheckPeers(kSelf, {{kSelf, "a:1"}, {kTwo, "c"}}).ok());
}

TEST(PeerAddressesTest, WhatWasGivenCountsUntilTheLogIsKnown) {
  EXPECT_EQ(Given().Wanted(), (Peers{{kTwo, {"b:2"}}, {kThree, {"c:3"}}}));
  EXPECT_EQ(Given().Find(kSelf), "a:1");
  EXPECT_EQ(Given().Find(kFour), "");
}

TEST(PeerAddressesTest, MembersHaveTheAddressOfTheLogOrElseTheGivenOne) {
  PeerAddresses addresses = Given();
  addresses.SetMembers({.voters = {kSelf, kTwo}, .addresses = {{kTwo, "moved:2"}}});
  EXPECT_EQ(addresses.Wanted(), (Peers{{kTwo, {"moved:2", false, "b:2"}}}));  // three is no member
  addresses.SetMembers({.voters = {kSelf, kTwo, kThree}, .learners = {kFour}});
  EXPECT_EQ(addresses.Wanted(), (Peers{{kTwo, {"b:2"}}, {kThree, {"c:3"}}}));  // four is unknown
}

TEST(PeerAddressesTest, WhoSpeaksIsAnsweredThoughTheLogDoesNotKnowIt) {
  PeerAddresses addresses = Given();
  addresses.SetMembers({.voters = {kSelf, kTwo}});
  EXPECT_TRUE(addresses.Learn(kFour, "d:4"));
  EXPECT_FALSE(addresses.Learn(kFour, "d:4"));
  EXPECT_EQ(addresses.Wanted(), (Peers{{kTwo, {"b:2"}}, {kFour, {"d:4", true}}}));
  addresses.SetMembers({.voters = {kSelf, kTwo, kFour}});
  EXPECT_EQ(addresses.Wanted(), (Peers{{kTwo, {"b:2"}}, {kFour, {"d:4", false}}}));
}

// E.g. the leader of a group that this process joins, if they share no other group.
TEST(PeerAddressesTest, ConfiguredNonMemberGetsALinkWhenItConnects) {
  PeerAddresses addresses = Given();
  addresses.SetMembers({.voters = {kSelf, kTwo}});
  EXPECT_TRUE(addresses.Learn(kThree, "c:3"));
  EXPECT_FALSE(addresses.Learn(kThree, "c:3"));
  EXPECT_EQ(addresses.Wanted(), (Peers{{kTwo, {"b:2"}}, {kThree, {"c:3", true}}}));
}

TEST(PeerAddressesTest, LogAndGivenAreBelievedMoreThanAMemberItself) {
  PeerAddresses addresses = Given();
  addresses.SetMembers({.voters = {kSelf, kTwo, kThree, kFour}, .addresses = {{kFour, "d:4"}}});
  EXPECT_FALSE(addresses.Learn(kTwo, "lie:2"));
  EXPECT_FALSE(addresses.Learn(kFour, "lie:4"));
  EXPECT_EQ(addresses.Find(kTwo), "b:2");
  EXPECT_EQ(addresses.Find(kFour), "d:4");
}

TEST(PeerAddressesTest, WhoWasRemovedCanStillBeAnswered) {
  PeerAddresses addresses = Given();
  addresses.SetMembers({.voters = {kSelf, kTwo, kThree}, .addresses = {{kTwo, "moved:2"}}});
  addresses.SetMembers({.voters = {kSelf, kThree}});
  EXPECT_EQ(addresses.Wanted(), (Peers{{kTwo, {"moved:2", true}}, {kThree, {"c:3"}}}));
}

TEST(PeerAddressesTest, NonsenseIsNotLearned) {
  PeerAddresses addresses = Given();
  EXPECT_FALSE(addresses.Learn(raft::kNoReplica, "z:0"));
  EXPECT_FALSE(addresses.Learn(kSelf, "z:1"));
  EXPECT_FALSE(addresses.Learn(kFour, ""));
  EXPECT_FALSE(addresses.Learn(kFour, "z"));
  EXPECT_FALSE(addresses.Learn(kFour, "0.0.0.0:4"));
  EXPECT_TRUE(addresses.Learn(kFour, "z:4"));
}

TEST(PeerAddressesTest, OnlyASoleMemberHasLinksToConfiguredNonMembers) {
  PeerAddresses alone = Given();
  alone.SetMembers({.voters = {kSelf}});
  EXPECT_EQ(alone.Wanted(), (Peers{{kTwo, {.address = "b:2", .is_stranger = true}},
                                   {kThree, {.address = "c:3", .is_stranger = true}}}));
  PeerAddresses grown = Given();
  grown.SetMembers({.voters = {kSelf}, .learners = {kTwo}});
  EXPECT_EQ(grown.Wanted(), (Peers{{kTwo, {"b:2"}}}));
}

TEST(PeerAddressesTest, StrangersAreBounded) {
  PeerAddresses addresses = Given();
  addresses.SetMembers({.voters = {kSelf, kTwo}});
  for (uint64_t id = 0; id < PeerAddresses::kMaxStrangers; ++id) {
    EXPECT_TRUE(addresses.Learn(ReplicaId{100 + id}, "s:1"));
  }
  EXPECT_FALSE(addresses.Learn(ReplicaId{99}, "s:1"));
  EXPECT_TRUE(addresses.Learn(ReplicaId{100}, "s:2"));  // one that is known may move
  addresses.SetMembers({.voters = {kSelf, kFour}});     // no room to remember the second
  EXPECT_EQ(addresses.Wanted().size(), PeerAddresses::kMaxStrangers);
  addresses.SetMembers({.voters = {kSelf, ReplicaId{99}}});
  EXPECT_TRUE(addresses.Learn(ReplicaId{99}, "s:1"));  // members always find room
}

TEST(PeerAddressesTest, OnlyAStoredAddressFallsBackAndOnlyToTheGivenOne) {
  PeerAddresses addresses(kSelf, {{kTwo, "b:2"}, {kThree, "c:3"}}, {{kThree, "raft:3"}});
  addresses.SetMembers({.voters = {kSelf, kTwo, kThree, kFour},
                        .addresses = {{kTwo, "http://B:2"}, {kThree, "old:3"}, {kFour, "old:4"}}});
  addresses.Learn(kFour, "clone:4");
  EXPECT_EQ(addresses.Wanted(),
            (Peers{{kTwo, {"http://B:2"}}, {kThree, {"raft:3"}}, {kFour, {"old:4"}}}));
  EXPECT_EQ(addresses.Find(kThree), "old:3");
}

}  // namespace
}  // namespace blixard::rpc
