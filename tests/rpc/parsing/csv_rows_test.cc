#include "rpc/parsing/csv_rows.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rpc/parsing/csv_records.h"
#include "tests/rpc/parsing/csv_file.h"

namespace blixard::rpc::traces {
namespace {

using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;

const std::vector<CsvColumn> kNameAndSize = {{"name"}, {"size"}};

// Rows as "name/size"; the status of the reading in `status`.
struct Read {
  absl::Status status;
  std::vector<std::string> rows;
};
Read ReadAll(const std::string& path) {
  Read read;
  read.status = ForEachCsvRow(path, kNameAndSize, [&](const CsvRow& row) {
    read.rows.push_back(absl::StrCat(row.Text(0), "/", row.Text(1)));
    return absl::OkStatus();
  });
  return read;
}

TEST(CsvRowsTest, FindsColumnsByNameInAnyOrder) {
  const Read read = ReadAll(CsvFile("extra,size,name\nx,1,a\ny,2,b\n"));
  EXPECT_TRUE(read.status.ok()) << read.status;
  EXPECT_THAT(read.rows, ElementsAre("a/1", "b/2"));
}

TEST(CsvRowsTest, TakesWhatFilesDiffer) {
  struct Case {
    const char* reason;
    const char* text;
  };
  for (const Case& c : std::vector<Case>{{"no newline at the end", "name,size\na,1\nb,2"},
                                         {"CRLF", "name,size\r\na,1\r\nb,2\r\n"},
                                         {"CRLF but the last", "name,size\r\na,1\r\nb,2"},
                                         {"UTF-8 mark", "\xEF\xBB\xBFname,size\na,1\nb,2\n"},
                                         {"blank lines", "\nname,size\n\na,1\n \nb,2\n\n"},
                                         {"blanks around", " name , size\n a ,\t1\nb,2 \n"},
                                         {"quotes", "\"name\",size\n\"a\",1\nb,\"2\"\n"}}) {
    SCOPED_TRACE(c.reason);
    const Read read = ReadAll(CsvFile(c.text));
    EXPECT_TRUE(read.status.ok()) << read.status;
    EXPECT_THAT(read.rows, ElementsAre("a/1", "b/2"));
  }
}

TEST(CsvRowsTest, ReadsWhatSpreadsheetsSaveAsTheCleanFile) {
  struct Case {
    const char* reason;
    const char* text;
  };
  for (const Case& c : std::vector<Case>{
           {"semicolons", "name;size\na;1\nb;2\n"},
           {"tabs", "name\tsize\na\t1\nb\t2\n"},
           {"tabs and quotes", "\"name\"\t\"size\"\n\"a\"\t\"1\"\n\"b\"\t\"2\"\n"},
           {"a line that names the separator", "sep=;\nname;size\na;1\nb;2\n"},
           {"a title above", "Machines of May,\n,\nname,size\na,1\nb,2\n"},
           {"a title of one cell", "Machines, all\n\nname;size\na;1\nb;2\n"},
           {"a title over two lines", "\"Machines\nof May\",\nname,size\na,1\nb,2\n"},
           {"names of groups above", "who,how much\nname,size\na,1\nb,2\n"},
           {"upper case", "NAME,Size\na,1\nb,2\n"},
           {"blanks in names", " Na me ,s_ize\na,1\nb,2\n"},
           {"a column like another", "Name,name,size\nx,a,1\ny,b,2\n"},
           {"bare separators below", "name,size\na,1\nb,2\n,\n,,\n"},
           {"bare separators between", "name,size\na,1\n,\nb,2\n"},
           {"an empty column at the end", "name,size,\na,1,\nb,2,\n"},
           {"a column without a name", "name,size,\na,1,x\nb,2,y\n"},
           {"an empty column of the rows only", "name,size\na,1,\nb,2,,\n"},
           {"old Mac", "name,size\ra,1\rb,2\r"},
           {"a line break in a cell", "name,note,size\na,\"one\ntwo, \"\"three\"\"\",1\nb,,2\n"}}) {
    SCOPED_TRACE(c.reason);
    const Read read = ReadAll(CsvFile(c.text));
    EXPECT_TRUE(read.status.ok()) << read.status;
    EXPECT_THAT(read.rows, ElementsAre("a/1", "b/2"));
  }
}

TEST(CsvRowsTest, RejectsWithFileLineAndReason) {
  struct Case {
    const char* reason;
    std::string text;
    const char* want;
  };
  for (const Case& c : std::vector<Case>{
           {"empty", "", ".csv: the file is empty; a header line is required"},
           {"blank lines only", "\n\n", ".csv: the file is empty; a header line is required"},
           {"UTF-8 mark only", "\xEF\xBB\xBF",
            ".csv: the file is empty; a header line is required"},
           {"header alone", "name,size", ".csv:1: no data rows after the header"},
           {"header and bare separators", "May\nname,size\n,\n",
            ".csv:2: no data rows after the header"},
           {"missing column", "name,sizes\na,1\n",
            ".csv:1: header: want a column \"size\", got \"name,sizes\""},
           {"missing column below a title", "Machines\nname;sizes\na;1\n",
            ".csv:2: header: want a column \"size\", got \"name;sizes\""},
           {"repeated column", "name,size,name\na,1,b\n",
            ".csv:1: header: want one column \"name\", got \"name,size,name\""},
           {"too few", "name,size\na,1\nb\n",
            ".csv:3: the row starting with \"b\" has 1 columns, but the header has 2"},
           {"too many", "name,size\na,1,2\n",
            ".csv:2: the row starting with \"a\" has 3 columns, but the header has 2"},
           {"open quote", "name,size\na,\"1\n", ".csv:2: unterminated quoted field"},
           {"byte 0", std::string("name,size\na,1\0,2\n", 17),
            ".csv:2: not UTF-8 text (found a NUL byte); save the file as UTF-8 (in Excel: CSV "
            "UTF-8), or retype this line if the others are UTF-8"}}) {
    SCOPED_TRACE(c.reason);
    const Read read = ReadAll(CsvFile(c.text));
    EXPECT_EQ(read.status.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(std::string(read.status.message()), EndsWith(c.want));
  }
}

TEST(CsvRowsTest, RowOfSumsIsRefusedWhereverItsWordStands) {
  for (const char* row : {"Total,,3", "Total:,,3", ",Grand total,3", "SUMME,,3", "x,sum,3"}) {
    const Read read = ReadAll(CsvFile(absl::StrCat("name,note,size\na,,1\nb,,2\n", row, "\n")));
    EXPECT_THAT(std::string(read.status.message()), HasSubstr(".csv:4: found a totals row (\""))
        << row;
  }
  EXPECT_TRUE(ReadAll(CsvFile("name,note,size\ntotal-1,in total 2,1\n")).status.ok());
}

TEST(CsvRowsTest, HeaderIsLookedForInTheFirstRowsOnly) {
  std::string titles;
  for (size_t i = 0; i < kMaxTitleRows; ++i) titles += "title\n";
  EXPECT_TRUE(ReadAll(CsvFile(titles + "name,size\na,1\n")).status.ok());
  EXPECT_FALSE(ReadAll(CsvFile(titles + "title\nname,size\na,1\n")).status.ok());
}

// The sizes of a file; the status of the first that is no number.
absl::StatusOr<std::vector<double>> Sizes(const std::string& text) {
  std::vector<double> sizes;
  const absl::Status read = ForEachCsvRow(
      CsvFile(text), {{.name = "name", .is_text = true}, {"size"}}, [&](const CsvRow& row) {
        const absl::StatusOr<double> size = row.Number(1, "a size");
        if (size.ok()) sizes.push_back(*size);
        return size.status();
      });
  if (!read.ok()) return read;
  return sizes;
}

TEST(CsvRowsTest, TheWholeFileTellsItsDecimalMark) {
  struct Case {
    const char* text;
    std::vector<double> want;
  };
  for (const Case& c : std::vector<Case>{
           {"name,size\na,1.234\nb,2\n", {1.234, 2}},
           {"name;size\na;1.234\nb;2.5\n", {1.234, 2.5}},
           {"name;size\na;1.234\nb;2,5\n", {1234, 2.5}},
           {"name\tsize\na\t1,234\nb\t2,5\n", {1.234, 2.5}},
           {"name,size\na,\"1,234\"\nb,\"2.5\"\n", {1234, 2.5}},
           {"name,size\na,\"1,234\"\nb,\"2,5\"\n", {1.234, 2.5}},
           {"name;size\n1,5;1.234\nb;2.5\n", {1.234, 2.5}}}) {  // a name tells nothing
    const auto sizes = Sizes(c.text);
    ASSERT_TRUE(sizes.ok()) << c.text << sizes.status();
    EXPECT_EQ(*sizes, c.want) << c.text;
  }
}

TEST(CsvRowsTest, NumberThatNothingMakesClearIsRefused) {
  for (const char* text : {"name;size\na;1.234\n", "name;size\na;1.234\nb;2,5\nc;2.5\n"}) {
    EXPECT_THAT(
        std::string(Sizes(text).status().message()),
        EndsWith(
            ".csv:2: size: want a number with an unambiguous decimal separator, got \"1.234\""));
  }
}

TEST(CsvRowsTest, LineLengthIsBounded) {
  const std::string header = "name,size\n";
  const std::string longest = std::string(kMaxCsvLineBytes - 2, 'n') + ",1";
  EXPECT_TRUE(ReadAll(CsvFile(header + longest + "\nb,2\n")).status.ok());
  for (const char* tail : {"1", "1\n"}) {
    const Read read = ReadAll(CsvFile(header + longest + tail));
    EXPECT_EQ(read.status.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(std::string(read.status.message()),
                EndsWith(".csv:2: the line is longer than 65536 bytes"));
  }
}

TEST(CsvRowsTest, FirstErrorOfTheVisitorEndsTheReading) {
  size_t visits = 0;
  const absl::Status status =
      ForEachCsvRow(CsvFile("size,name\n1,a\n-1,b\n-2,c\n"), kNameAndSize, [&](const CsvRow& row) {
        ++visits;
        return row.Text(1)[0] == '-' ? row.Error(1, "a size") : absl::OkStatus();
      });
  EXPECT_EQ(visits, 2u);
  EXPECT_THAT(std::string(status.message()), EndsWith(".csv:3: size: want a size, got \"-1\""));
}

TEST(CsvRowsTest, ErrorShowsLongAndUnprintableTextCutAndEscaped) {
  const std::string text = "name,size\na,\x01" + std::string(100, 'z') + "\n";
  const absl::Status status = ForEachCsvRow(
      CsvFile(text), kNameAndSize, [&](const CsvRow& row) { return row.Error(1, "a size"); });
  EXPECT_THAT(std::string(status.message()),
              EndsWith("got \"\\x01" + std::string(63, 'z') + "...\""));
}

TEST(CsvRowsTest, OptionalColumnMayBeMissing) {
  const std::vector<CsvColumn> columns = {{"name"}, {"until", /*optional=*/true}};
  std::vector<std::string> seen;
  const auto visit = [&](const CsvRow& row) {
    seen.push_back(row.Has(1) ? std::string(row.Text(1)) : "absent");
    return absl::OkStatus();
  };
  ASSERT_TRUE(ForEachCsvRow(CsvFile("name\na\n"), columns, visit).ok());
  ASSERT_TRUE(ForEachCsvRow(CsvFile("until,name\n5,a\n,b\n"), columns, visit).ok());
  EXPECT_THAT(seen, ElementsAre("absent", "5", ""));
}

}  // namespace
}  // namespace blixard::rpc::traces
