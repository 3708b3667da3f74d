#include "rpc/parsing/text_file.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/rpc/parsing/csv_file.h"

namespace blixard::rpc::traces {
namespace {

using testing::EndsWith;
using testing::HasSubstr;

// `text` in two bytes for each character; needs ASCII.
std::string Utf16(absl::string_view text, bool big_endian) {
  std::string bytes;
  for (const char c : text) {
    if (big_endian) bytes += '\0';
    bytes += c;
    if (!big_endian) bytes += '\0';
  }
  return bytes;
}

TEST(TextFileTest, EncodingAndLineEndsMakeNoDifference) {
  struct Case {
    const char* reason;
    std::string bytes;
  };
  for (const Case& c :
       std::vector<Case>{{"plain", "a,b\n1,2\n"},
                         {"UTF-8 with its mark",
                          "\xEF\xBB\xBF"
                          "a,b\n1,2\n"},
                         {"little endian", "\xFF\xFE" + Utf16("a,b\n1,2\n", false)},
                         {"big endian", "\xFE\xFF" + Utf16("a,b\n1,2\n", true)},
                         {"little endian without a mark", Utf16("a,b\n1,2\n", false)},
                         {"big endian without a mark", Utf16("a,b\n1,2\n", true)},
                         {"Windows", "a,b\r\n1,2\r\n"},
                         {"old Mac", "a,b\r1,2\r"},
                         {"mixed", "a,b\r\n1,2\n"},
                         {"little endian, Windows", "\xFF\xFE" + Utf16("a,b\r\n1,2\r\n", false)}}) {
    SCOPED_TRACE(c.reason);
    const auto text = ReadTextFile(CsvFile(c.bytes));
    ASSERT_TRUE(text.ok()) << text.status();
    EXPECT_EQ(*text, "a,b\n1,2\n");
  }
}

TEST(TextFileTest, LettersKeepTheirMeaningOrTheirBytes) {
  EXPECT_EQ(*ReadTextFile(CsvFile(std::string("\xFF\xFE\xE4\x00", 4))), "\xC3\xA4");
  EXPECT_EQ(*ReadTextFile(CsvFile("B\xC3\xA4r")), "B\xC3\xA4r");
  EXPECT_EQ(*ReadTextFile(CsvFile("B\xE4r")), "B\xE4r");  // Windows-1252
  EXPECT_EQ(*ReadTextFile(CsvFile("")), "");
}

TEST(TextFileTest, WhatIsNoTextIsNamed) {
  struct Case {
    std::string bytes;
    const char* want;
  };
  for (const Case& c : std::vector<Case>{
           {std::string("ab\nc\0d", 6), ".csv:2: not a text file: found a NUL byte"},
           {"\xFF\xFE"
            "abc",
            ".csv: invalid UTF-16LE at byte 4"},
           {"PK\x03\x04"
            "xl",
            "not a text file but a workbook or another zip archive: save the sheet as CSV"},
           {"\x1F\x8B\x08", "not a text file but a compressed file: unpack it with gunzip"}}) {
    const auto text = ReadTextFile(CsvFile(c.bytes));
    EXPECT_EQ(text.status().code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(std::string(text.status().message()), EndsWith(c.want));
  }
}

TEST(TextFileTest, MissingFileAndFolderAreErrorsWithTheirPath) {
  const std::string absent = testing::TempDir() + "/absent.csv";
  EXPECT_EQ(ReadTextFile(absent).status().code(), absl::StatusCode::kNotFound);
  EXPECT_THAT(std::string(ReadTextFile(absent).status().message()), HasSubstr(absent));
  EXPECT_THAT(std::string(ReadTextFile(testing::TempDir()).status().message()),
              HasSubstr("directory"));
}

}  // namespace
}  // namespace blixard::rpc::traces
