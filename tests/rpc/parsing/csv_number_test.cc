#include "rpc/parsing/csv_number.h"

#include <vector>

#include "gtest/gtest.h"

namespace blixard::rpc::traces {
namespace {

constexpr DecimalMark kPoint = DecimalMark::kPoint;
constexpr DecimalMark kComma = DecimalMark::kComma;
constexpr DecimalMark kUnclear = DecimalMark::kUnclear;

TEST(CsvNumberTest, SomeNumbersTellTheirDecimalMark) {
  struct Case {
    const char* text;
    DecimalMark want;
  };
  for (const Case& c : std::vector<Case>{{"1.5", kPoint},
                                         {"1,5", kComma},
                                         {"1,234.5", kPoint},
                                         {"-1.234,5", kComma},
                                         {"1.234.567", kComma},
                                         {"1 234,567", kComma},
                                         {"0.125", kPoint},
                                         {"1234.567", kPoint},
                                         {"4,800E+04", kComma},
                                         {"1.234", kUnclear},
                                         {"1,234", kUnclear},
                                         {"12", kUnclear},
                                         {"", kUnclear},
                                         {"inf", kUnclear},
                                         {"v1.5", kUnclear}}) {
    EXPECT_EQ(FindDecimalMark(c.text), c.want) << c.text;
  }
}

TEST(CsvNumberTest, ReadsTheFormsOfManyCountries) {
  struct Case {
    const char* text;
    DecimalMark mark;
    double want;
  };
  for (const Case& c : std::vector<Case>{{"12", kUnclear, 12},
                                         {"-1497.0", kPoint, -1497},
                                         {"4.8000E+04", kPoint, 48'000},
                                         {"4,8000E+04", kComma, 48'000},
                                         {"4.8e4", kUnclear, 48'000},
                                         {"1,5", kComma, 1.5},
                                         {"1,234.5", kPoint, 1234.5},
                                         {"-1.497,0", kComma, -1497},
                                         {"\xE2\x88\x92"
                                          "1497.0",
                                          kPoint, -1497},
                                         {"1.234.567", kUnclear, 1'234'567},
                                         {"1.234", kPoint, 1.234},
                                         {"1.234", kComma, 1234},
                                         {"32,000", kPoint, 32'000},
                                         {"32,000", kComma, 32},
                                         {"1 234,5", kComma, 1234.5},
                                         {"1\xC2\xA0"
                                          "234,5",
                                          kComma, 1234.5},
                                         {"1\xE2\x80\xAF"
                                          "234",
                                          kUnclear, 1234},
                                         {"1'234.5", kPoint, 1234.5}}) {
    const std::optional<double> number = ParseNumber(c.text, c.mark);
    ASSERT_TRUE(number.has_value()) << c.text;
    EXPECT_EQ(*number, c.want) << c.text;
  }
}

TEST(CsvNumberTest, GuessesNothing) {
  struct Case {
    const char* text;
    DecimalMark mark;
  };
  for (const Case& c : std::vector<Case>{{"1.234", kUnclear},
                                         {"1,234", kUnclear},
                                         {"12 34", kPoint},
                                         {"1,23,456", kPoint},
                                         {"12,34.5", kPoint},
                                         {"1.2.3", kPoint},
                                         {"1,5,", kComma},
                                         {"10.0.0.1", kComma},
                                         {"4G", kPoint},
                                         {"#REF!", kPoint},
                                         {"-", kPoint},
                                         {"", kPoint}}) {
    EXPECT_FALSE(ParseNumber(c.text, c.mark).has_value()) << c.text;
  }
}

}  // namespace
}  // namespace blixard::rpc::traces
