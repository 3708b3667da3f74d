#include "scheduler/core/codec.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tests/scheduler/codec/samples.h"

namespace blixard::scheduler {
namespace {

void ExpectRefusedAndUnchanged(absl::string_view bytes, const auto& before, absl::StatusCode code) {
  auto value = before;
  EXPECT_EQ(DecodeAll(bytes, value).code(), code);
  EXPECT_TRUE(value == before);
}

TEST(CodecTest, AValueMayStandBetweenOtherData) {
  ForEachSample([]<class Value>(const Value& sample) {
    for (const Value& value : {sample, Value{}}) {
      std::string bytes = "<";
      ASSERT_EQ(Encode(value, bytes), absl::OkStatus());
      bytes += "what follows";
      absl::string_view in = absl::string_view(bytes).substr(1);
      Value decoded = sample;
      ASSERT_EQ(Decode(in, decoded), absl::OkStatus());
      EXPECT_TRUE(decoded == value);
      EXPECT_EQ(in, "what follows");
    }
  });
}

TEST(CodecTest, TruncatedOrNewerInputChangesNothing) {
  ForEachSample([]<class Value>(const Value& sample) {
    std::string bytes = Encoded(sample);
    for (size_t size = 0; size < bytes.size(); ++size) {
      ExpectRefusedAndUnchanged(bytes.substr(0, size), Value{}, absl::StatusCode::kDataLoss);
    }
    bytes[0] = std::is_same_v<Value, Scheduler::VmRecord> ? 3 : 2;
    ExpectRefusedAndUnchanged(bytes, Value{}, absl::StatusCode::kUnimplemented);
    bytes[0] = 0;
    ExpectRefusedAndUnchanged(bytes, Value{}, absl::StatusCode::kDataLoss);
  });
}

TEST(CodecTest, RefusesAValueOfAnotherType) {
  ExpectRefusedAndUnchanged(Encoded(SamplePool()), SampleNode(),
                            absl::StatusCode::kInvalidArgument);
}

TEST(CodecTest, RefusesSurplusBytesWithinAValue) {
  std::string bytes = Encoded(SampleGroup()) + "x";
  ++bytes[2];  // the length
  GroupSpec group;
  EXPECT_EQ(DecodeAll(bytes, group).code(), absl::StatusCode::kDataLoss);
}

TEST(CodecTest, RefusesAnUnusedExtensionWhateverTheValueHeldBefore) {
  std::string bytes = Encoded(VmSpec{}) + '\0';  // an empty list of alternatives
  ++bytes[2];
  for (VmSpec vm : {VmSpec{}, SampleRecord().request.vm}) {
    EXPECT_EQ(DecodeAll(bytes, vm).code(), absl::StatusCode::kDataLoss);
  }
}

TEST(CodecTest, AHugeCountDoesNotGrowAList) {
  std::string bytes = Encoded(Scheduler::VmRecord{});
  bytes.replace(16, 4, "\xff\xff\xff\xff");  // the number of CPU features
  Scheduler::VmRecord record;
  EXPECT_EQ(DecodeAll(bytes, record).code(), absl::StatusCode::kDataLoss);
  EXPECT_GT(record.options.cpu_features.capacity(), 0);
  EXPECT_LT(record.options.cpu_features.capacity(), 2 * bytes.size());
}

TEST(CodecTest, RefusesWhatALengthCannotHoldAndAppendsNothing) {
  std::string out = "before";
  const PlaceRequest long_text = {.vm = {}, .labels = {{"key", std::string(256, 'v')}}};
  EXPECT_EQ(Encode(long_text, out).code(), absl::StatusCode::kInvalidArgument);
  const NodeSpec long_list = {.name = "a", .labels = std::vector<Label>(256)};
  EXPECT_EQ(Encode(long_list, out).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(out, "before");
}

}  // namespace
}  // namespace blixard::scheduler
