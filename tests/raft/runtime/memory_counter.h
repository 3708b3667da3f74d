// A counter without a database. Every request increments it, and gets the new count.
#ifndef BLIXARD_TESTS_RAFT_RUNTIME_MEMORY_COUNTER_H_
#define BLIXARD_TESTS_RAFT_RUNTIME_MEMORY_COUNTER_H_

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/string_state_machine.h"

namespace blixard::raft {

class MemoryCounter final : public StringStateMachine {
 public:
  explicit MemoryCounter(uint64_t count) : count_(count) {}

  uint64_t count() const { return count_; }  // from any thread

 private:
  std::string CarryOut(absl::string_view /*request*/) override { return std::to_string(++count_); }
  std::string Save() override { return std::to_string(count()); }
  absl::Status Load(absl::string_view saved) override {
    count_ = std::stoull(std::string(saved));
    return absl::OkStatus();
  }

  std::atomic<uint64_t> count_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_RAFT_RUNTIME_MEMORY_COUNTER_H_
