// Every later release must read the files in testdata/, and write the same bytes for the same
// values. Never rewrite them.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "tests/scheduler/codec/samples.h"

namespace blixard::scheduler {
namespace {

std::string ReadGolden(const std::string& name) {
  std::ifstream file("tests/scheduler/codec/testdata/" + name, std::ios::binary);
  EXPECT_TRUE(file.is_open()) << name;
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

TEST(GoldenTest, AValueHasTheDocumentedLayout) {
  const GroupSpec group = {.name = "db", .rules = {{GroupRuleKind::kSpread, "z", 2, true}}};
  EXPECT_EQ(absl::BytesToHexString(Encoded(group)),
            "01"        // version
            "03"        // type
            "0c000000"  // length
            "026462"    // name
            "01"        // one rule
            "03017a0200000001");
}

TEST(GoldenTest, OnlyARecordThatRestartsHasVersion2) {
  Scheduler::VmRecord record = SampleRecord();
  std::string expected = Encoded(record);
  expected[0] = 2;
  expected[2] = static_cast<char>(expected[2] + 2);  // the length
  expected.insert(10, "\x02\x01");                   // the tag and the flag, after the priority
  record.restarts = true;
  EXPECT_EQ(Encoded(record), expected);
  expected[0] = 1;
  EXPECT_EQ(DecodeAll(expected, record).code(), absl::StatusCode::kDataLoss);
}

TEST(GoldenTest, ValuesOfVersion1) {
  const std::string golden = ReadGolden("values_version_1.bin");
  absl::string_view in = golden;
  std::string written;
  ForEachSample([&]<class Value>(const Value& sample) {
    Value value{};
    EXPECT_EQ(Decode(in, value), absl::OkStatus());
    EXPECT_TRUE(value == sample);
    EXPECT_EQ(Encode(sample, written), absl::OkStatus());
  });
  EXPECT_EQ(in, "");
  EXPECT_EQ(written, golden);
}

TEST(GoldenTest, SaveOfVersion1) {
  const std::string golden = ReadGolden("save_version_1.bin");
  Scheduler loaded;
  ASSERT_EQ(DecodeAll(golden, loaded), absl::OkStatus());
  const Fleet& fleet = loaded.fleet();
  EXPECT_TRUE(fleet.spec(fleet.Find(SampleNode().name)) == SampleNode());
  Scheduler::VmRecord record;
  ASSERT_EQ(loaded.GetRecord(loaded.FindById(SampleRecord().request.id).value(), record),
            absl::OkStatus());
  EXPECT_TRUE(record == SampleRecord());
  EXPECT_EQ(Encoded(loaded), golden);
  EXPECT_EQ(Encoded(SampleScheduler()), golden);
}

}  // namespace
}  // namespace blixard::scheduler
