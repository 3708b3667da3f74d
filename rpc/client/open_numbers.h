// Numbers things from 1 and knows up to which all have ended.
#ifndef BLIXARD_RPC_CLIENT_OPEN_NUMBERS_H_
#define BLIXARD_RPC_CLIENT_OPEN_NUMBERS_H_

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <vector>

namespace blixard::rpc {

// Holds one bit or so for each number from the lowest open one on. Not thread-safe.
class OpenNumbers {
 public:
  // The next number, which is open from now on.
  uint64_t Open() {
    ended_.push_back(false);
    return base_ + ended_.size();
  }

  // CHECKs that the number is open.
  void End(uint64_t number) {
    CHECK(number > ended_through_ && number <= base_ + ended_.size()) << number;
    CHECK(!ended_[number - base_ - 1]) << number;
    ended_[number - base_ - 1] = true;
    while (ended_through_ < base_ + ended_.size() && ended_[ended_through_ - base_])
      ++ended_through_;
    if (ended_through_ - base_ <= ended_.size() / 2) return;
    ended_.erase(ended_.begin(), ended_.begin() + static_cast<ptrdiff_t>(ended_through_ - base_));
    base_ = ended_through_;
  }

  // 0: the first one is open, or was never opened.
  uint64_t ended_through() const { return ended_through_; }

 private:
  std::vector<bool> ended_;  // of the numbers above base_; it keeps its capacity
  uint64_t base_ = 0;
  uint64_t ended_through_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_OPEN_NUMBERS_H_
