#include "rpc/selector/selector_syntax.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "scheduler/model/labels.h"

namespace blixard::rpc {
namespace {

using scheduler::LabelOperator;
using scheduler::TaintEffect;
using testing::HasSubstr;
using Cases = std::vector<std::pair<std::string, std::string>>;

std::string Repeat(const char* text, size_t count, const char* separator) {
  return absl::StrJoin(std::vector<std::string>(count, text), separator);
}

TEST(SelectorSyntaxTest, CommaBindsTighterThanAlternatives) {
  const Selector want = {
      {{"zone", LabelOperator::kNotIn, {"a"}}, {"rack", LabelOperator::kIn, {"1", "2"}}},
      {{"ssd", LabelOperator::kDoesNotExist}}};
  EXPECT_EQ(ParseSelector("zone!=a,rack in (1,2)||!ssd").value(), want);
}

TEST(SelectorSyntaxTest, ValidSelectorsRoundTrip) {
  for (const auto& [text, canonical] : Cases{{" x = y , z == w ", "x=y,z=w"},
                                             {"x in (y),z in(w)", "x=y,z=w"},
                                             {"x notin ( a , b )", "x notin (a,b)"},
                                             {R"(x="",y!="")", R"(x="",y!="")"},
                                             {R"(x in (""))", R"(x="")"},
                                             {R"(x in (a,""))", R"(x in (a,""))"},
                                             {"! x, y", "!x,y"},
                                             {"cost > -2,cost<4", "cost>-2,cost<4"},
                                             {"in in (in,notin)", "in in (in,notin)"},
                                             {"example.com/a_b=v1.2-3", "example.com/a_b=v1.2-3"},
                                             {"city=Zürich", "city=Zürich"},
                                             {"mac=0a:1b", R"(mac="0a:1b")"},
                                             {R"(x="a, \"b\" \\ ||")", R"(x="a, \"b\" \\ ||")"},
                                             {"a||b,c", "a || b,c"}}) {
    const auto parsed = ParseSelector(text);
    ASSERT_TRUE(parsed.ok()) << parsed.status();
    EXPECT_EQ(FormatSelector(*parsed), canonical);
    EXPECT_EQ(ParseSelector(canonical).value(), *parsed);
  }
}

TEST(SelectorSyntaxTest, ReadsTheUnquotedValuesOfTheFirstRelease) {
  for (const std::string value :
       {"Main St", "50%", "a=b", "a#1", "10:30", "don't", "http://h/?a=1&b=2"}) {
    EXPECT_THAT(ParseSelector("k=" + value + " , x || y").value()[0][0].values,
                testing::ElementsAre(value));
    EXPECT_THAT(ParseSelector("k in (" + value + ",z)").value()[0][0].values,
                testing::ElementsAre(value, "z"));
    EXPECT_EQ(ParseTaint("k=" + value).value().value, value);
    EXPECT_EQ(ParseToleration("k=" + value + ":NoSchedule").value().value, value);
  }
}

TEST(SelectorSyntaxTest, RejectsEverythingElse) {
  for (const char* text :
       {"",           " ",         ",",          "x,",           "x,,y",     "=y",
        "x==a==b",    "x===a",     "x=a y=b",    "x y",          "!",        "!!x",
        "!x=y",       "x in",      "x in a",     "x in a)",      "x in (a",  "x in (a*)",
        "x in ((a))", "x in (a)b", "x IN (a)",   "x inside (a)", "x>",       "x>a",
        "x>1.5",      "x>=1",      "x<>1",       "x=a;y=b",      "x=a&&y=b", "x=a|b",
        "x=a*",       "x=~a",      "x=a or x=b", "x||",          "||x",      "(x)",
        "x:y",        "x=\"a",     "x='a'",      "ü=1",          "x=\xff"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseSelector(text).status())) << text;
  }
}

TEST(SelectorSyntaxTest, RejectsAnEmptyValueWithoutQuotes) {
  for (const char* text : {"x=", "x!=", "x== ,y", "x!=||y", "x in ()", "x notin (a,)"}) {
    EXPECT_THAT(std::string(ParseSelector(text).status().message()),
                testing::HasSubstr("expected a value"))
        << text;
  }
}

TEST(SelectorSyntaxTest, ErrorsGiveTheColumnAndEscapeTheInput) {
  EXPECT_EQ(ParseSelector("x=a\x1b").status().message(),
            R"(invalid selector "x=a\x1b": unexpected "\x1b" at column 4)");
}

TEST(SelectorSyntaxTest, EnforcesLimits) {
  for (const auto& [largest, excess] :
       Cases{{Repeat("x", kMaxSelectorTerms, "||"), "||x"},
             {Repeat("x", kMaxSelectorExpressions, ","), ",x"},
             {std::string(scheduler::kMaxLabelKeyBytes, 'k'), "k"},
             {"x=" + std::string(scheduler::kMaxLabelValueBytes, 'v'), "v"},
             {"x" + std::string(kMaxSelectorBytes - 1, ' '), " "}}) {
    EXPECT_TRUE(ParseSelector(largest).ok()) << largest;
    EXPECT_FALSE(ParseSelector(largest + excess).ok()) << largest;
  }
}

TEST(TaintSyntaxTest, EffectIsNotPartOfTheValue) {
  for (const auto& [text, canonical] : Cases{{"k", "k:NoSchedule"},
                                             {"k=v:NoExecute", "k=v:NoSchedule"},
                                             {"k=:PreferNoSchedule", "k:PreferNoSchedule"},
                                             {R"("a-"="b:c")", R"("a-"="b:c":NoSchedule)"}}) {
    EXPECT_EQ(FormatTaint(ParseTaint(text).value()), canonical);
  }
  EXPECT_EQ(ParseToleration("k=v:NoSchedule").value(),
            (TaintPattern{"k", "v", TaintEffect::kNoSchedule}));
  EXPECT_EQ(ParseToleration("k=").value(), (TaintPattern{"k", ""}));
  EXPECT_EQ(ParseToleration("k").value(), TaintPattern{"k"});
  EXPECT_EQ(ParseToleration("*").value(), TaintPattern{});
}

TEST(TaintSyntaxTest, RejectsEverythingElse) {
  for (const char* text : {"", "=v", "k:", "k:noschedule", "k=v:Never", "k=v l=w", "k=v,l=w", "k v",
                           "k:NoSchedule:NoSchedule", "k!=v", "*=v", "k=*"}) {
    EXPECT_FALSE(ParseTaint(text).ok()) << text;
    EXPECT_FALSE(ParseToleration(text).ok()) << text;
  }
  EXPECT_FALSE(ParseTaint("*").ok());
}

TEST(TaintSyntaxTest, KubectlRemovalSyntaxPointsToTheFlag) {
  for (const char* text : {"a-", "k=v-", "k=v:NoSchedule-"}) {
    EXPECT_THAT(std::string(ParseTaint(text).status().message()), HasSubstr("--remove-taint"));
  }
}

}  // namespace
}  // namespace blixard::rpc
