#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "rpc/inventory/readers/limits.h"
#include "tests/rpc/inventory/fixtures.h"
#include "tests/rpc/inventory/workbook_builder.h"

namespace blixard::rpc::inventory {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string Repeat(const std::string& text, size_t times) {
  std::string result;
  while (times-- > 0) result += text;
  return result;
}

TEST(CsvTest, OrdinaryVariantsGiveTheSameItem) {
  for (const char* const text :
       {"name,vcpu,memory\nü,8,1.5", "```csv\nname,vcpu,Memory Mi B\nü,8,1536\n```\n",
        "Memory;NAME;vCPU\r\n1,5;ü;8\r\n",
        "\xEF\xBB\xBFname\tvcpu\tmemory\n\n ü\u00a0\t8\t1536MiB\n\t\t\n",
        "sep=;\nHosts, by name\nname;vcpu;Memory (MB)\nü;8;1.536\nTotal;8;1.536\n",
        "name,vcpu,memory_mb\nü,8,\"1,536\"\nname,vcpu,memory_mb\n",
        "+---+\n| name | vcpu | memory |\n+---+\n| ü | 8 | 1.5 |\n+---+\n"}) {
    EXPECT_THAT(Items(text), ElementsAre("ü 8000 1536 -")) << text;
  }
}

TEST(CsvTest, AnUnusableRowDoesNotRefuseTheFile) {
  EXPECT_THAT(
      Items("name;vcpu;memory\na;eight;1\nb;8\nc;8;0\nd;8;99999999999T\ne;8;1.024\n;8;1\nf;8;1\n"),
      ElementsAre(HasSubstr("list:2: vcpu: want a vCPU count"),
                  HasSubstr("has 2 columns, but the header has 3"),
                  HasSubstr("list:4: memory: want a memory size"), HasSubstr("list:5: memory"),
                  HasSubstr("unambiguous decimal separator"),
                  HasSubstr("name: the value is missing"), "f 8000 1024 -"));
}

TEST(CsvTest, RefusalsNameTheCause) {
  EXPECT_THAT(Refusal(""), HasSubstr("empty"));
  EXPECT_THAT(Refusal("name,vcpu,memory\nBüro,8,1\nK\xF6ln,8,1\n"), HasSubstr("list:3: not UTF-8"));
  EXPECT_THAT(Refusal("name,vcpu,memory\n"), HasSubstr("no data rows"));
  EXPECT_THAT(Refusal("name,vcpu\na,8\n"), HasSubstr("no column \"memory\""));
  EXPECT_THAT(Refusal("name,vcpu,memory\na,8,1\n", Vms("own")), HasSubstr("node is missing"));
  EXPECT_THAT(Refusal("name,vcpu,vcpu,memory\na,8,4,1\n"),
              HasSubstr("more than one column \"vcpu\""));
  EXPECT_THAT(Refusal("name,vcpu,memory\n\"a,8,1\n"), HasSubstr("list:2: unterminated"));
  EXPECT_THAT(Refusal("<?xml version=\"1.0\"?>\n"), HasSubstr("XML"));
  EXPECT_THAT(Refusal(Repeat("a,", kMaxColumns + 1)), HasSubstr("more than 1024 columns"));
  EXPECT_THAT(Refusal("name\n" + Repeat("a\n", kMaxUnusableRecords + 1)),
              HasSubstr("more than 10000 unusable"));
}

TEST(JsonTest, AcceptsListsWrappersAndSingleObjects) {
  const std::string item = R"({"name": "a", "vcpu": 8, "memory": 1.5e0, "disk": null})";
  for (const std::string& text :
       {item, "[" + item + "]", R"({"data": [)" + item + R"(], "links": [{"a": 1}]})",
        R"({"links": [1], "hypervisors": [)" + item + "]}", R"({"hypervisor": )" + item + "}\n"}) {
    EXPECT_THAT(Items(text), ElementsAre("a 8000 1536 -")) << text;
  }
  EXPECT_EQ(Items(item + "\n" + item + "[" + item + "]").size(), 3u);
  EXPECT_THAT(Items(R"({"items": []})"), IsEmpty());
  EXPECT_THAT(Items(R"([7, {"vcpu": 1, "vcpu": 2}, )" + item + "]"),
              ElementsAre(HasSubstr("not an object"), HasSubstr("duplicate key"), "a 8000 1536 -"));
}

TEST(JsonTest, RefusalsNameTheCause) {
  EXPECT_THAT(Refusal(R"([{"name": )"), HasSubstr("invalid JSON"));
  EXPECT_THAT(Refusal("$ kubectl get nodes\n{\n}"), HasSubstr("text before the JSON"));
  EXPECT_THAT(Refusal("[] 1"), HasSubstr("invalid JSON"));
  EXPECT_THAT(Refusal(R"([{"name": "a", "vcpu": 8}])"), HasSubstr("item 1: no field \"memory\""));
  EXPECT_THAT(Refusal(Repeat("[", 100'000)), HasSubstr("more than 64 levels"));
  EXPECT_THAT(Refusal("[[" + Repeat("0,", kMaxValuesPerRecord)),
              HasSubstr("more than 100000 values"));
}

TEST(WorkbookTest, ReadsEveryKindOfCell) {
  EXPECT_THAT(Items(Workbook(SampleHosts()), {.format = "rvtools"}),
              ElementsAre("esx 16000 262144 - stopped", "b 8000 1024 - cluster=R&D"));
}

TEST(WorkbookTest, DecodesEscapesAndKeepsFractions) {
  const std::string sheet = R"(<a>
    <row><c><v>name</v></c><c><v>vcpu</v></c><c><v>memory</v></c><c><v>disk MB</v></c></row>
    <row><c><is><t>a_x005F_x0041__x000D_</t></is></c><c><v>1</v></c><c><v>1</v></c>
      <c><v>512.125</v></c></row></a>)";
  EXPECT_THAT(Items(Workbook({.sheet = sheet}), {.sheet = "vHost"}),
              ElementsAre("a_x0041_ 1000 1024 0"));
}

TEST(WorkbookTest, DetectsTheDecimalMarkOfTextCells) {
  const std::string sheet = R"(<a>
    <row><c><v>name</v></c><c><v>vcpu</v></c><c><v>memory GB</v></c></row>
    <row><c><v>a</v></c><c><v>1</v></c><c t="inlineStr"><is><t>2.000</t></is></c></row>
    <row><c><v>b</v></c><c><v>1</v></c><c t="inlineStr"><is><t>384,5</t></is></c></row>
    <row><c><v>c</v></c><c><v>1</v></c><c><v>2.125</v></c></row></a>)";
  EXPECT_THAT(Items(Workbook({.sheet = sheet}), {.sheet = "vHost"}),
              ElementsAre("a 1000 2048000 -", "b 1000 393728 -", "c 1000 2176 -"));
}

TEST(WorkbookTest, RefusalsNameTheCause) {
  const std::string good = Workbook(SampleHosts());
  EXPECT_THAT(Refusal(good, {.sheet = "vCPU"}),
              HasSubstr("no sheet named vCPU among \"vInfo, vHost\""));
  EXPECT_THAT(Refusal(good.substr(0, good.size() / 2)), HasSubstr("damaged or incomplete"));
  EXPECT_THAT(Refusal(Zip({{"hosts.csv", "name"}})), HasSubstr("not an .xlsx workbook"));
  const std::pair<std::string, const char*> cases[] = {
      {"<a><b></a>", "not well-formed"},
      {"<a>", "not well-formed"},
      {R"(<!DOCTYPE a [<!ENTITY e "x">]><a>&e;</a>)", "document type declaration"},
      {Repeat("<a>", kMaxDepth + 1), "more than 64 levels"},
      {"<a>" + std::string(1 << 20, ' '), "200 times the size"},
      {"<a b='" + std::string(kMaxXmlTokenBytes + 20'000, 'x'), "longer than 131072 bytes"},
      {R"(<c r="A1" t="s"><v>0</v></c>)", "missing string"},
      {R"(<c r="ZZZZZZZZZZZZZZZZZZZZ1"><v>0</v></c>)", "more than 1024 columns"},
  };
  for (const auto& [sheet, cause] : cases)
    EXPECT_THAT(Refusal(Workbook({.sheet = sheet}), {.format = "rvtools"}), HasSubstr(cause));
}

TEST(WorkbookTest, AFlippedByteNeverChangesTheResultSilently) {
  const ReadOptions options = {.format = "rvtools"};
  const std::string good = Workbook(SampleHosts());
  const std::vector<std::string> want = Items(good, options);
  for (size_t i = 0; i < good.size(); ++i) {
    std::string bad = good;
    bad[i] ^= 0x10;
    if (!ReadInventory({.bytes = bad}, options).ok()) continue;
    EXPECT_EQ(Items(bad, options), want) << "byte " << i;
  }
}

}  // namespace
}  // namespace blixard::rpc::inventory
