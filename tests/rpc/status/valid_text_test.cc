#include "rpc/status/valid_text.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace blixard::rpc {
namespace {

// The first and the last character of each length, and those around what is left out.
TEST(ValidTextTest, CharactersStayAsTheyAre) {
  for (const char* text : {"", "data/1 \"wal\" \\x41\n", "\x7F", "\xC2\x80", "caf\xC3\xA9/wal",
                           "\xDF\xBF", "\xE0\xA0\x80", "\xED\x9F\xBF\xEE\x80\x80", "\xEF\xBF\xBF",
                           "\xF0\x90\x80\x80", "\xF4\x8F\xBF\xBF"}) {
    EXPECT_EQ(ValidText(text), text);
  }
}

TEST(ValidTextTest, OtherBytesAreShown) {
  struct Case {
    std::string bytes;
    std::string text;
  };
  for (const Case& c :
       std::vector<Case>{{"caf\xE9/wal", "caf\\xe9/wal"},                // Latin-1
                         {"\x80", "\\x80"},                              // begins nothing
                         {"a\xC3", "a\\xc3"},                            // is cut short
                         {"\xE2\x82", "\\xe2\\x82"},                     // likewise
                         {"\xE2\x82x", "\\xe2\\x82x"},                   // likewise
                         {"\xC0\xAF", "\\xc0\\xaf"},                     // a long way to write /
                         {"\xE0\x9F\xBF", "\\xe0\\x9f\\xbf"},            // likewise
                         {"\xF0\x8F\xBF\xBF", "\\xf0\\x8f\\xbf\\xbf"},   // likewise
                         {"\xED\xA0\x80", "\\xed\\xa0\\x80"},            // half of a pair
                         {"\xF4\x90\x80\x80", "\\xf4\\x90\\x80\\x80"},   // beyond the last
                         {"\xFF\xC3\xA9\xFE", "\\xff\xC3\xA9\\xfe"}}) {  // one is right
    EXPECT_EQ(ValidText(c.bytes), c.text);
  }
}

TEST(EscapeTextTest, EscapesControlCharactersAndInvalidBytes) {
  EXPECT_EQ(EscapeText("\x1B[31mx\r\n\ty\x7F"), R"(\x1b[31mx\r\n\ty\x7f)");
  EXPECT_EQ(EscapeText(std::string(1, '\0')), R"(\x00)");
  EXPECT_EQ(EscapeText("\xC2\x9B \x9B"), R"(\u009b \x9b)");
  EXPECT_EQ(EscapeText("\xE2\x80\xAE\xE2\x80\xAC\xE2\x80\xA8"), R"(\u202e\u202c\u2028)");
  EXPECT_EQ(EscapeText("\xE2\x81\xA6\xE2\x81\xA9\xD8\x9C"), R"(\u2066\u2069\u061c)");
}

TEST(EscapeTextTest, KeepsPrintableText) {
  for (const char* text : {"", "Büro Süd", "東京", "\xF0\x9F\x98\x80", "\xC2\xA0", R"(a\n "b")"}) {
    EXPECT_EQ(EscapeText(text), text);
  }
}

TEST(TruncateMessageTest, KeepsBothEndsAndValidUtf8) {
  std::string message = "name ";
  for (int i = 0; i < 5000; ++i) message += "ö";
  const std::string cut = TruncateMessage(message + " is missing");
  EXPECT_LE(cut.size(), 1024u);
  EXPECT_TRUE(cut.starts_with("name ö") && cut.ends_with("ö is missing")) << cut;
  EXPECT_EQ(ValidText(cut), cut);
  EXPECT_EQ(TruncateMessage(cut), cut);
}

}  // namespace
}  // namespace blixard::rpc
