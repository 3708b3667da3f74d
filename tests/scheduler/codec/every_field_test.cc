// Finds the fields of the encoded structs by itself, so it fails when one of them gains a field
// that is not encoded. scheduler/core/README.md says how to add one.
#include <gtest/gtest.h>

#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <typeinfo>
#include <vector>

#include "scheduler/core/codec.h"
#include "tests/scheduler/codec/samples.h"

namespace blixard::scheduler {
namespace {

struct AnyField {
  template <class T>
  operator T() const {  // NOLINT(google-explicit-constructor): stands for any initializer
    return T{};
  }
};

template <class Struct, class... Fields>
constexpr size_t CountFields() {
  if constexpr (requires { Struct{Fields{}..., AnyField{}}; }) {
    return CountFields<Struct, Fields..., AnyField>();
  } else {
    return sizeof...(Fields);
  }
}

// Calls `visit` with all fields of `value`. A longer struct needs another line here.
template <class Struct>
void VisitFields(Struct& value, const auto& visit) {
  static_assert(CountFields<Struct>() <= 16);
#define BLIXARD_VISIT(count, ...)                   \
  if constexpr (CountFields<Struct>() == (count)) { \
    auto& [__VA_ARGS__] = value;                    \
    visit(__VA_ARGS__);                             \
  }
  BLIXARD_VISIT(1, a)
  BLIXARD_VISIT(2, a, b)
  BLIXARD_VISIT(3, a, b, c)
  BLIXARD_VISIT(4, a, b, c, d)
  BLIXARD_VISIT(5, a, b, c, d, e)
  BLIXARD_VISIT(6, a, b, c, d, e, f)
  BLIXARD_VISIT(7, a, b, c, d, e, f, g)
  BLIXARD_VISIT(8, a, b, c, d, e, f, g, h)
  BLIXARD_VISIT(9, a, b, c, d, e, f, g, h, i)
  BLIXARD_VISIT(10, a, b, c, d, e, f, g, h, i, j)
  BLIXARD_VISIT(11, a, b, c, d, e, f, g, h, i, j, k)
  BLIXARD_VISIT(12, a, b, c, d, e, f, g, h, i, j, k, l)
  BLIXARD_VISIT(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
  BLIXARD_VISIT(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
  BLIXARD_VISIT(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
  BLIXARD_VISIT(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
#undef BLIXARD_VISIT
}

// Changes one number, flag or string of a value, by its position in a depth-first walk. The lists
// and optionals on the way get an item.
class FieldChanger {
 public:
  explicit FieldChanger(int position) : left_(position) {}

  bool has_changed() const { return left_ < 0; }

  template <class T>
  void Walk(T& value) {
    if constexpr (std::is_aggregate_v<T>) {
      VisitFields(value, [this](auto&... fields) { (this->Walk(fields), ...); });
    } else if (left_-- == 0) {
      Change(value);
    }
  }
  template <class T>
  void Walk(std::vector<T>& items) {
    if (T item{}; ChangesIn(item)) items.push_back(item);
  }
  template <class T>
  void Walk(std::optional<T>& optional) {
    if (T item{}; ChangesIn(item)) optional = item;
  }

 private:
  bool ChangesIn(auto& item) {
    if (has_changed()) return false;
    Walk(item);
    return has_changed();
  }

  static void Change(std::string& text) { text = "changed"; }
  static void Change(bool& flag) { flag = !flag; }
  static void Change(SettableFlag& flag) { flag = !flag; }
  template <class T>
  static void Change(T& number) {
    if constexpr (std::is_enum_v<T>) {
      number = static_cast<T>(static_cast<int>(number) + 1);
    } else {
      number = static_cast<T>(~number);
    }
  }

  int left_;
};

// Returns the positions of the fields that `copy(from, to)` loses, or fails to reset.
template <class Value>
std::vector<int> FindLostFields(const auto& copy) {
  std::vector<int> lost;
  for (int position = 0;; ++position) {
    Value changed{};
    FieldChanger changer(position);
    changer.Walk(changed);
    if (!changer.has_changed()) return lost;
    Value reused{};
    copy(changed, reused);
    const bool is_kept = changed != Value{} && reused == changed;
    copy(Value{}, reused);
    if (!is_kept || reused != Value{}) lost.push_back(position);
  }
}

void CopyThroughBytes(const auto& from, auto& to) {
  EXPECT_EQ(DecodeAll(Encoded(from), to), absl::OkStatus());
}

TEST(EveryFieldTest, IsEncodedWhenItAloneIsSetAndIsOverwritten) {
  ForEachSample([]<class Value>(const Value& /*sample*/) {
    EXPECT_EQ(FindLostFields<Value>(CopyThroughBytes<Value, Value>), std::vector<int>{})
        << typeid(Value).name();
  });
}

struct GrownNode {
  NodeSpec known{};
  std::vector<Label> added{};

  friend bool operator==(const GrownNode&, const GrownNode&) = default;
};

TEST(EveryFieldTest, NoticesAFieldThatIsNotEncoded) {
  const auto copy = [](const GrownNode& from, GrownNode& to) {
    CopyThroughBytes(from.known, to.known);
  };
  EXPECT_EQ(FindLostFields<GrownNode>(copy).size(), 2);  // the key and the value
}

}  // namespace
}  // namespace blixard::scheduler
