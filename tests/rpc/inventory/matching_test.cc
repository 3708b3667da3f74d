#include "rpc/inventory/plan/matching.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "rpc/inventory/plan/names.h"
#include "scheduler/core/names.h"

namespace blixard::rpc::inventory {
namespace {

using ::testing::ElementsAre;
using ::testing::MatchesRegex;

// "=NAME" for an existing object, "+NAME" for a new one.
std::vector<std::string> Names(const std::vector<Identity>& items,
                               const std::vector<ExistingObject>& existing = {}) {
  std::vector<std::string> names;
  for (const Match& match : MatchItems(items, items.size(), existing)) {
    names.push_back(match.duplicate_of ? "duplicate" : (match.existing ? "=" : "+") + match.name);
  }
  return names;
}

TEST(NamesTest, EveryNameBecomesAValidOne) {
  EXPECT_EQ(DeriveName("xn--a.example.com"), "xn--a.example.com");
  EXPECT_EQ(DeriveName("Büro (Su\u0308d) Łódź Straße"), "Buro-Sud-Lodz-Strasse");
  EXPECT_THAT(DeriveName("中文"), MatchesRegex("imported-[0-9a-f]{8}"));
  EXPECT_NE(DeriveName("中1"), DeriveName("文1"));
  EXPECT_NE(DeriveName(std::string(70, 'a')), DeriveName(std::string(71, 'a')));
  EXPECT_EQ(LabelValue(std::string(254, 'a') + "ü"), std::string(254, 'a'));
}

TEST(NamesTest, LegacyNamesAreThoseOfTheFirstRelease) {
  EXPECT_EQ(LegacyName("esx-1.example.com"), "esx-1.example.com");
  EXPECT_EQ(LegacyName(" Büro  (Süd) "), "B-ro-S-d");
  EXPECT_EQ(LegacyName("=cmd|' /C calc'!A1"), "cmd-C-calc-A1");
  EXPECT_EQ(LegacyName(std::string(62, 'a') + "- b"), std::string(62, 'a'));
  EXPECT_EQ(LegacyName("中文"), "");
}

TEST(MatchingTest, CollidingNamesAreKeptApart) {
  EXPECT_THAT(Names({{.name = "a b"}, {.name = "a-b"}, {.name = "a b"}}),
              ElementsAre(MatchesRegex(".a-b-[0-9a-f]{8}"), "+a-b", "duplicate"));
  EXPECT_THAT(Names({{.name = "db", .scope = "x"}, {.name = "db", .scope = "y"}}),
              ElementsAre("+db.x", "+db.y"));
  EXPECT_THAT(Names({{.name = "db", .scope = "y"}}, {{"db", {.name = "db", .scope = "x"}}}),
              ElementsAre("+db.y"));
}

TEST(MatchingTest, RecognizesLegacyNamesAndPrefersTheSameNode) {
  EXPECT_THAT(Names({{.name = "Büro", .scope = "x", .node = "a"},
                     {.name = "Büro", .scope = "y", .node = "b"}},
                    {Recognize("B-ro", {}, "b")}),
              ElementsAre("+Buro", "=B-ro"));
}

TEST(MatchingTest, OnlyAUuidIdentifiesAVmByItself) {
  const std::string uuid(32, 'f');
  EXPECT_THAT(Names({{.name = "new", .id = uuid, .node = "b"}},
                    {{"old", {.name = "old", .id = uuid, .node = "a"}}}),
              ElementsAre("=old"));
  EXPECT_THAT(Names({{.name = "new", .id = "100", .node = "b"}},
                    {{"old", {.name = "old", .id = "100", .node = "a"}}}),
              ElementsAre("+new"));
}

TEST(MatchingTest, ARepeatedImportInAnyOrderFindsEveryObject) {
  for (int seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto pick = [&](const std::vector<std::string>& words) {
      return words[random() % words.size()];
    };
    std::set<Identity> distinct;
    while (distinct.size() < 12) {
      distinct.insert({pick({"a", "ä", "a b", "a-b", "a.x", "中", "*", std::string(80, 'a')}),
                       pick({"", "x", "y"}), pick({"", "1", "2"}), pick({"m", "n"})});
    }
    std::vector<Identity> items(distinct.begin(), distinct.end());
    std::vector<ExistingObject> created;
    std::set<std::string> names;
    for (const Match& match : MatchItems(items, items.size(), {})) {
      ASSERT_TRUE(scheduler::IsValidName(match.name) && names.insert(match.name).second)
          << match.name;
      created.push_back({match.name, items[created.size()]});
    }
    std::shuffle(items.begin(), items.end(), random);
    const std::vector<Match> again = MatchItems(items, items.size(), created);
    for (size_t i = 0; i < items.size(); ++i)
      ASSERT_EQ(created[again[i].existing.value()].identity, items[i]);
  }
}

}  // namespace
}  // namespace blixard::rpc::inventory
