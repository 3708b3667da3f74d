#include "rpc/service/freshness_probe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

namespace blixard::rpc {
namespace {

using namespace std::chrono_literals;

class FreshnessProbeTest : public ::testing::Test {
 protected:
  FreshnessProbe::Freshness PollAt(std::chrono::seconds time) {
    return probe_.Poll(FreshnessProbe::Clock::time_point(time));
  }
  void EndRead(raft::ReadEnd end) { reads_.back().listener->OnReadEnd(0, end, {7}); }

  std::vector<raft::ReadRequest> reads_;
  FreshnessProbe probe_{[this](const raft::ReadRequest& read) {
                          reads_.push_back(read);
                          return absl::OkStatus();
                        },
                        4s};
};

TEST_F(FreshnessProbeTest, RefusedReadsCutOffUntilOneSucceeds) {
  for (auto time = 0s; time < 4s; ++time) {
    EXPECT_FALSE(PollAt(time).is_cut_off);
    EndRead(raft::ReadEnd::kRefused);
  }
  EXPECT_TRUE(PollAt(4s).is_cut_off);
  EndRead(raft::ReadEnd::kReady);
  EXPECT_FALSE(PollAt(4s).is_cut_off);
  EXPECT_EQ(PollAt(4s).committed.value, 7u);
}

TEST_F(FreshnessProbeTest, HangingReadCutsOffAndIsNotRepeated) {
  EXPECT_FALSE(PollAt(0s).is_cut_off);
  EXPECT_TRUE(PollAt(4s).is_cut_off);
  EXPECT_EQ(reads_.size(), 1u);
}

TEST_F(FreshnessProbeTest, PauseAfterASuccessDoesNotCount) {
  PollAt(0s);
  EndRead(raft::ReadEnd::kReady);
  EXPECT_FALSE(PollAt(0s).is_waiting);
  EXPECT_FALSE(PollAt(1h).is_cut_off);
}

}  // namespace
}  // namespace blixard::rpc
