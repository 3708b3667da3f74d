// The values that borrow a field of Message. Replicas of the previous release read those fields.
#include "raft/core/message.h"

#include <gtest/gtest.h>

#include "raft/core/feature_level.h"
#include "raft/core/founding.h"
#include "raft/core/types.h"

namespace blixard::raft {
namespace {

TEST(MessageTest, OfferedLevelIsStoredInCommit) {
  const FeatureLevel level = {.raft = 1, .state_machine = 8};
  Message reply;
  EXPECT_EQ(reply.offered_level(), FeatureLevel{});
  reply.set_offered_level(level);
  EXPECT_EQ(reply.commit.value, 0x8'0000'0001U);
  EXPECT_EQ(reply.offered_level(), level);
}

TEST(MessageTest, FoundingMarkIsStoredInRejectedIndex) {
  Message message;
  message.set_founding_mark(GroupIdentity{7});
  EXPECT_EQ(message.rejected_index, LogIndex{7});
  EXPECT_EQ(message.founding_mark(), GroupIdentity{7});
  EXPECT_EQ(OriginOf(message), GroupIdentity{7});
}

TEST(MessageTest, MessageWithAnIdentityCarriesNoMark) {
  Message message;
  message.identity = GroupIdentity{9};
  message.set_founding_mark(GroupIdentity{7});
  EXPECT_EQ(message.rejected_index, LogIndex{0});
  EXPECT_EQ(OriginOf(message), GroupIdentity{9});
}

TEST(MessageTest, IndexOfARejectedAppendIsNoMark) {
  Message reply;
  reply.type = MessageType::kAppendReply;
  reply.rejected_index = LogIndex{7};
  EXPECT_EQ(reply.founding_mark(), GroupIdentity{7});
  reply.reject = true;
  EXPECT_EQ(reply.founding_mark(), kNoIdentity);
}

}  // namespace
}  // namespace blixard::raft
