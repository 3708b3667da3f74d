// FlatMap behaves like the Abseil map that it wraps: every test runs on both.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "memory_optimization/flat_map.h"

namespace blixard::memory {
namespace parity {

struct Ours {
  template <class Key, class Value>
  using Map = FlatMap<Key, Value>;
  using Set = FlatSet<int>;
};
struct Abseil {
  template <class Key, class Value>
  using Map = absl::flat_hash_map<Key, Value>;
  using Set = absl::flat_hash_set<int>;
};

template <class Tables>
class FlatMapParityTest : public testing::Test {};
using Both = testing::Types<Ours, Abseil>;
TYPED_TEST_SUITE(FlatMapParityTest, Both);

using Sorted = std::map<int, int>;

TYPED_TEST(FlatMapParityTest, InsertingAPresentKeyMovesNothing) {
  using Map = typename TypeParam::template Map<int, int>;
  const std::pair<const int, int> present(0, 1);
  const std::vector<std::function<void(Map&)>> insertions = {
      [](Map& map) { map.emplace(0, 1); },
      [](Map& map) { map.emplace(short{0}, 1); },
      [](Map& map) { map.try_emplace(0, 1); },
      [](Map& map) { map.insert_or_assign(0, 0); },
      [](Map& map) { map.insert({0, 1}); },
      [](Map& map) { map.insert({{0, 1}, {0, 2}}); },
      [&](Map& map) { map.insert(present); },
      [&](Map& map) { map.insert(map.end(), present); },
      [](Map& map) { map.emplace_hint(map.end(), 0, 1); },
      [](Map& map) { map.insert(Map{{0, 1}}.extract(0)); },
      [](Map& map) { map.insert(typename Map::node_type()); },
      [](Map& map) {
        Map other = {{0, 1}};
        map.merge(other);
      }};
  Map map;
  for (int size = 1; size <= 420; ++size) {
    map[size - 1] = 0;
    const int* const before = &map[0];
    for (size_t i = 0; i < insertions.size(); ++i) {
      insertions[i](map);
      ASSERT_EQ(&map[0], before) << "size " << size << ", insertion " << i;
      ASSERT_EQ(*before, 0);
    }
  }
}

TYPED_TEST(FlatMapParityTest, ReservedSetDoesNotGrowForAPresentKey) {
  for (int size = 1; size <= 110; ++size) {
    typename TypeParam::Set set;
    set.reserve(static_cast<size_t>(size));
    const size_t capacity = set.capacity();
    for (int i = 0; i < size; ++i) set.insert(i);
    set.insert(0);
    set.emplace(0);
    set.insert(typename TypeParam::Set{0}.extract(0));
    ASSERT_EQ(set.capacity(), capacity) << size;
  }
}

TYPED_TEST(FlatMapParityTest, ARefusedValueStaysWithTheCaller) {
  typename TypeParam::template Map<int, std::unique_ptr<int>> map;
  map[1] = nullptr;
  std::pair<int, std::unique_ptr<int>> element(1, std::make_unique<int>(7));
  // NOLINTBEGIN(bugprone-use-after-move): that nothing is moved is the point
  EXPECT_FALSE(map.emplace(1, std::move(element.second)).second);
  EXPECT_FALSE(map.try_emplace(1, std::move(element.second)).second);
  EXPECT_FALSE(map.insert(std::move(element)).second);
  EXPECT_NE(element.second, nullptr);
  // NOLINTEND(bugprone-use-after-move)
}

TYPED_TEST(FlatMapParityTest, AtFindsOrThrows) {
  typename TypeParam::template Map<std::string, int> ports = {{"web", 80}};
  ports.at("web") += 1;
  EXPECT_EQ(std::as_const(ports).at(absl::string_view("web")), 81);
  EXPECT_THROW(ports.at("db"), std::out_of_range);
}

TYPED_TEST(FlatMapParityTest, KeysAndValuesMayBeBraced) {
  typename TypeParam::template Map<std::pair<int, int>, std::vector<int>> map;
  map[{1, 2}] = {3};
  map.try_emplace({4, 5}, 2, 6);
  map.insert_or_assign({1, 2}, {7, 8});
  EXPECT_EQ(map.at({1, 2}), (std::vector{7, 8}));
  EXPECT_EQ(map.at({4, 5}), (std::vector{6, 6}));
}

TYPED_TEST(FlatMapParityTest, WorksWithInserterMergeAndEraseIf) {
  using Map = typename TypeParam::template Map<int, int>;
  Map map(100);
  EXPECT_GE(map.bucket_count(), 100U);
  const Sorted first = {{1, 1}, {2, 2}, {3, 3}};
  std::copy(first.begin(), first.end(), std::inserter(map, map.end()));
  Map other = {{3, 0}, {4, 4}};
  map.merge(other);
  EXPECT_EQ(other, (Map{{3, 0}}));
  EXPECT_EQ(erase_if(map, [](const auto& element) { return element.second % 2 == 0; }), 2U);
  EXPECT_EQ(Sorted(map.begin(), map.end()), (Sorted{{1, 1}, {3, 3}}));
  typename TypeParam::Set set = {1, 2, 3};
  EXPECT_EQ(erase_if(set, [](int key) { return key > 1; }), 2U);
  EXPECT_EQ(set, typename TypeParam::Set{1});
}

// The one intended difference.
TEST(FlatMapClearTest, KeepsTheCapacityUntilAnEmptyTableIsAssigned) {
  for (const int size : {1, 6, 12, 25, 200, 799}) {
    FlatMap<int, int> map(static_cast<size_t>(size));
    const size_t capacity = map.capacity();
    for (int round = 0; round < 20; ++round) {
      for (int i = 0; i < size; ++i) map[round * size + i] = i;
      map.clear();
      ASSERT_TRUE(map.empty());
      ASSERT_EQ(map.capacity(), capacity) << size;
    }
    map = {};
    EXPECT_LE(map.capacity(), 1U);
  }
}

}  // namespace parity
}  // namespace blixard::memory
