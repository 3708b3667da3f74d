// Keeps the outcomes of an entry, as the proposals of a leader would get them.
#ifndef BLIXARD_TESTS_SCHEDULER_REPLICATED_RECORDING_SINK_H_
#define BLIXARD_TESTS_SCHEDULER_REPLICATED_RECORDING_SINK_H_

#include <gtest/gtest.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/state_machine.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request_record.h"

namespace blixard::scheduler {

class RecordingSink : public raft::OutcomeSink {
 public:
  void Set(size_t position, absl::string_view outcome) override {
    EXPECT_EQ(position, outcomes_.size()) << "outcomes come in the order of the batch";
    // What follows a batch's tells of its VMs.
    outcomes_.push_back(DecodeOutcome(outcome.substr(0, kOutcomeBytes)).value());
    if (const std::optional<EarlierRequest> earlier = FindEarlierRequest(outcome)) {
      earlier_ = absl::StrCat(static_cast<int>(earlier->op), " ", earlier->name);
    }
  }

  const std::vector<Outcome>& outcomes() const { return outcomes_; }
  void Clear() { outcomes_.clear(); }

  // Op and name of the request that the latest kIdReused named.
  const std::string& earlier() const { return earlier_; }

 private:
  std::string earlier_;
  std::vector<Outcome> outcomes_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_REPLICATED_RECORDING_SINK_H_
