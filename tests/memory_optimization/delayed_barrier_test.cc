// A pool refuses a caller only when all its objects are in use, whatever their owners do while the
// caller waits in a barrier. This program replaces the barrier, and takes the owners' steps in it.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "bench/memory_optimization/sleeping_threads.h"
#include "memory_optimization/pools/magazine_depot.h"
#include "memory_optimization/pools/magazine_slots.h"
#include "memory_optimization/threads/atomics.h"

namespace blixard::memory {
namespace {

int barriers = 0;
std::function<void()> during_barrier;

}  // namespace

// The linker's --wrap calls this instead of MachineAtomics::BarrierOnEveryThread. No other thread
// runs meanwhile, so there is nothing to order.
extern "C" bool __wrap__ZN7blixard6memory14MachineAtomics20BarrierOnEveryThreadEv() {
  ++barriers;
  if (during_barrier) during_barrier();
  return true;
}

namespace {

// Two items and two sleeping owners. A thief first visits `first_`, which is empty while its owner
// holds an item, and then `second_`, which has the other item.
class DelayedBarrierTest : public testing::Test {
 protected:
  void Start(MagazineDepotOptions options) {
    options.dispose = [](void* /*item*/, void* /*context*/) {};
    depot_ = std::make_unique<MagazineDepot>(options);
    std::vector<internal::Magazine*> magazines;
    owners_ = std::make_unique<bench::SleepingThreads>(2, [&] {
      EXPECT_TRUE(depot_->Take().may_build);
      depot_->Put(&items_.at(magazines.size()));
      magazines.push_back(depot_->FindOwnMagazine());
    });
    second_ = magazines[0];
    first_ = magazines[1];
    held_ = first_->slots.TryTake();
    barriers = 0;
  }
  // One item is idle at all times.
  void ReleaseAndTakeTheOtherInNextBarrier() {
    during_barrier = [this] {
      if (barriers > 1) return;
      EXPECT_TRUE(first_->slots.TryPut(held_));
      EXPECT_EQ(second_->slots.TryTake(), nullptr);  // it counts once the owner has settled
    };
  }
  void TearDown() override { during_barrier = nullptr; }

  std::array<int, 2> items_{};
  std::unique_ptr<MagazineDepot> depot_;
  std::unique_ptr<bench::SleepingThreads> owners_;
  internal::Magazine* first_ = nullptr;
  internal::Magazine* second_ = nullptr;
  void* held_ = nullptr;
};

TEST_F(DelayedBarrierTest, AFullPoolFindsAnItemThatWasReleasedBehindItsPass) {
  Start({.max_items = 2});
  ReleaseAndTakeTheOtherInNextBarrier();
  EXPECT_EQ(depot_->Take().item, held_);
  EXPECT_EQ(barriers, 2);
  EXPECT_EQ(second_->slots.Settle(), items_.data());
}

TEST_F(DelayedBarrierTest, ASealedPoolFindsItInsteadOfAborting) {
  Start({});
  depot_->Seal(true);
  ReleaseAndTakeTheOtherInNextBarrier();
  EXPECT_EQ(depot_->Take().item, held_);
}

TEST_F(DelayedBarrierTest, ShrinkFindsItForABufferPoolAtItsLimit) {
  Start({});
  ReleaseAndTakeTheOtherInNextBarrier();
  EXPECT_EQ(depot_->Shrink(1), 1U);
}

TEST_F(DelayedBarrierTest, APoolThatMayGrowBuildsWithoutASecondBarrier) {
  Start({.max_items = 2, .on_exhausted = OnExhausted::kGrow});
  ReleaseAndTakeTheOtherInNextBarrier();
  EXPECT_TRUE(depot_->Take().may_build);
  EXPECT_EQ(barriers, 1);
}

TEST_F(DelayedBarrierTest, ARefusalNeedsNoBarrierWhileNothingChanges) {
  Start({.max_items = 2});
  ASSERT_NE(second_->slots.TryTake(), nullptr);
  EXPECT_TRUE(depot_->Take().is_empty());
  EXPECT_EQ(barriers, 0);
}

TEST(FinalPassTest, StealsTheLastItemFromATakeThatBeganAfterTheEarlierReading) {
  int item = 0;
  internal::MagazineSlots<int*, 4> slots;
  slots.SetCapacity(4);
  slots.ShutWithoutBarrier();
  const uint64_t earlier = slots.word();
  std::vector<int*> stolen;
  const auto keep = [&stolen](int* one) { stolen.push_back(one); };
  EXPECT_EQ(slots.Steal(1, keep, earlier), 0U);
  ASSERT_TRUE(slots.TryPut(&item));
  ASSERT_EQ(slots.TryTake(), nullptr);
  EXPECT_EQ(slots.Steal(1, keep), 0U);
  EXPECT_EQ(slots.Steal(1, keep, earlier), 1U);
  EXPECT_EQ(stolen, std::vector{&item});
  EXPECT_EQ(slots.Settle(), nullptr);
}

}  // namespace
}  // namespace blixard::memory
