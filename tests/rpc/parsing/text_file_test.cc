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

TEST(TextFileTest, LettersKeepTheirMeaning) {
  EXPECT_EQ(*ReadTextFile(CsvFile(std::string("\xFF\xFE\xE4\x00", 4))), "ä");
  EXPECT_EQ(*ReadTextFile(CsvFile(std::string("\xFF\xFE\0\0\xE4\0\0\0", 8))), "ä");  // UTF-32
  EXPECT_EQ(*ReadTextFile(CsvFile("Bär")), "Bär");
  EXPECT_EQ(*ReadTextFile(CsvFile("")), "");
}

TEST(TextFileTest, CharactersMaySpanTheBlocksOfALongFile) {
  std::string utf8;
  std::string utf16 = "\xFF\xFE";
  for (int i = 0; i < 30'000; ++i) {
    utf8 += "\U0001F680\n";
    utf16 += std::string("\x3D\xD8\x80\xDE\n\0", 6);
  }
  EXPECT_TRUE(DecodeText("f", utf8).value_or("") == utf8);
  EXPECT_TRUE(DecodeText("f", utf16).value_or("") == utf8);
  EXPECT_THAT(DecodeText("f", utf8 + "\xFC").status().ToString(), HasSubstr("f:30001: not UTF-8"));
}

TEST(TextFileTest, OtherEncodingsAreRefusedWithTheLineAndTheRemedy) {
  struct Case {
    const char* reason;
    std::string bytes;
    const char* want;
  };
  for (const Case& c : std::vector<Case>{
           {"one row in Windows-1252", "Bär\r\nb\r\nB\xE4r\r\n", "f:3: not UTF-8 text"},
           {"Windows-1251", "a\n\xC1\xF3\xF5\n", "f:2: not UTF-8 text"},
           {"after a mark", "\xEF\xBB\xBF\n\xFC", "f:2: not UTF-8 text"},
           {"cut character", "a\n\xC3", "f:2: not UTF-8 text"},
           {"surrogate", "\xED\xA0\x80", "f:1: not UTF-8 text"},
           {"beyond U+10FFFF", "\xF4\x90\x80\x80", "f:1: not UTF-8 text"},
           {"NUL", std::string("ab\nc\0d", 6), "f:2: not UTF-8 text (found a NUL byte)"},
           {"no mark", Utf16("a\nb", false), "f:1: not UTF-8 text (found a NUL byte)"},
           {"no mark, big endian", Utf16("a\nb", true), "f:1: not UTF-8 text (found a NUL byte)"},
           {"odd size", "\xFF\xFE" + Utf16("a\n", false) + "b", "f:2: not UTF-16LE text"}}) {
    SCOPED_TRACE(c.reason);
    const absl::Status status = DecodeText("f", c.bytes).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_EQ(status.message(),
              c.want + std::string("; save the file as UTF-8 (in Excel: CSV UTF-8), or retype this "
                                   "line if the others are UTF-8"));
  }
}

TEST(TextFileTest, WhatIsNoTextIsNamed) {
  struct Case {
    std::string bytes;
    const char* want;
  };
  for (const Case& c : std::vector<Case>{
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
