#include "rpc/client/last_answer.h"

#include <gtest/gtest.h>

#include "absl/status/status.h"

namespace blixard::rpc {
namespace {

const absl::Status kElection = absl::UnavailableError("an election");
const absl::Status kSilence = absl::DeadlineExceededError("Deadline Exceeded");

TEST(LastAnswerTest, IsWhatTheLastReplicaSaid) {
  LastAnswer last;
  EXPECT_EQ(last.ToString(), "no replica was contacted");
  last.Note("a:1", absl::ResourceExhaustedError("busy"));
  last.Note("b:2", kElection);
  EXPECT_EQ(last.ToString(), "b:2 responded: an election");
}

TEST(LastAnswerTest, AFailedConnectionIsNoResponse) {
  LastAnswer last;
  last.Note("a:1", absl::UnavailableError("failed to connect to all addresses"));
  EXPECT_EQ(last.ToString(), "cannot reach a:1: failed to connect to all addresses");
}

TEST(LastAnswerTest, AnAttemptWithoutAnAnswerDoesNotHideTheOneBefore) {
  LastAnswer last;
  last.Note("a:1", kSilence);
  EXPECT_EQ(last.ToString(), "a:1 did not respond");
  last.Note("b:2", kElection);
  EXPECT_EQ(last.ToString(), "b:2 responded: an election");
  last.Note("a:1", kSilence);
  last.Note("c:3", kSilence);
  EXPECT_EQ(last.ToString(), "b:2 responded: an election; then c:3 did not respond");
}

}  // namespace
}  // namespace blixard::rpc
