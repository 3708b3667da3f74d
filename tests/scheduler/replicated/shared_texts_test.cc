#include "scheduler/replicated/store/shared_texts.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler {
namespace {

std::string ReadText(const auto& texts, TextNumber number) {
  std::string text = "what stood there before";
  texts.Read(number, text);
  return text;
}

TEST(SharedTextsTest, EqualTextsHaveOneNumberForAsLongAsSomebodyHoldsThem) {
  SharedTexts texts;
  const std::string text(1000, 'x');
  const TextNumber number = texts.Hold(text);
  EXPECT_EQ(texts.Hold(text), number);
  EXPECT_EQ(ReadText(texts, number), text);
  texts.Release(number);
  EXPECT_EQ(texts.Find(text), number);
  texts.Release(number);
  EXPECT_EQ(texts.Find(text), SharedTexts::kNone);
  EXPECT_EQ(texts.size(), 0u);
}

TEST(SharedTextsTest, TheEmptyTextIsAlwaysThere) {
  SharedTexts texts;
  EXPECT_EQ(texts.Hold(""), 0u);
  texts.Release(0);
  texts.Release(0);
  EXPECT_EQ(texts.Find(""), 0u);
  EXPECT_EQ(ReadText(texts, 0), "");
}

// Of every length around the ends of its pieces, against a map; images stay as they were.
TEST(SharedTextsTest, RandomTextsAreFoundAgain) {
  constexpr uint64_t kSeed = 5;
  SCOPED_TRACE(testing::Message() << "seed " << kSeed);
  std::mt19937_64 random(kSeed);
  SharedTexts texts;
  struct Held {
    TextNumber number;
    int holders;
  };
  std::map<std::string, Held> held;
  for (int step = 0; step < 20'000; ++step) {
    const std::string text = absl::StrCat(random() % 3, std::string(random() % 200, 'a'));
    const auto known = held.find(text);
    if (known == held.end() || random() % 2 == 0) {
      const TextNumber number = texts.Hold(text);
      if (known != held.end()) {
        EXPECT_EQ(number, known->second.number);
        ++known->second.holders;
      } else {
        held[text] = {.number = number, .holders = 1};
      }
    } else {
      texts.Release(known->second.number);
      if (--known->second.holders == 0) held.erase(known);
    }
    if (step % 1000 != 0) continue;
    const SharedTextsImage image = texts.Freeze();
    ASSERT_EQ(texts.size(), held.size());
    for (const auto& [each, where] : held) {
      ASSERT_EQ(texts.Find(each), where.number);
      ASSERT_EQ(ReadText(image, where.number), each);
    }
  }
}

TEST(SharedTextsTest, TextsInPartsEqualWholeOnesAndReleaseTheirParts) {
  std::mt19937 random(1);
  SharedTexts texts;
  SharedTexts whole;
  std::vector<std::pair<std::string, TextNumber>> held;
  for (int step = 0; step < 3000; ++step) {
    std::string text;
    std::vector<size_t> cuts;
    for (size_t parts = random() % 2 == 0 ? random() % 4 : random() % 50; parts > 0; --parts) {
      cuts.push_back(text.size());
      text.append(random() % 3 * 40, static_cast<char>('a' + random() % 2));
    }
    const TextNumber number = texts.HoldInParts(text, cuts);
    ASSERT_EQ(texts.hash(number).low, whole.hash(whole.Hold(text)).low);
    held.emplace_back(text, number);
    std::swap(held[random() % held.size()], held.back());
    if (random() % 3 > 0) continue;
    texts.Release(held.back().second);
    held.pop_back();
  }
  const SharedTextsImage image = texts.Freeze();
  for (const auto& [text, number] : held) {
    ASSERT_EQ(texts.Find(text), number);
    texts.Release(number);
    ASSERT_EQ(ReadText(image, number), text);
  }
  EXPECT_EQ(texts.size(), 0u);
}

}  // namespace
}  // namespace blixard::scheduler
