#include "rpc/server/parsed_size.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/message_reader.h"

namespace blixard::rpc {
namespace {

constexpr size_t kLimit = MessageReader::kMaxParsedBytes;

size_t Estimate(const std::string& wire) {
  return EstimateParsedBytes(*v1::PlaceVmsRequest::descriptor(), wire, kLimit);
}

TEST(ParsedSizeTest, FullBatchWithAllLabelsIsWithinTheLimit) {
  v1::PlaceVmsRequest batch;
  v1::NewVm vm;
  for (int i = 0; i < 64; ++i)
    (*vm.mutable_labels())[absl::StrCat("key-", i)] = std::string(40, 'v');
  for (int i = 0; i < 1000; ++i) *batch.add_vms() = vm;
  const size_t estimate = Estimate(batch.SerializeAsString());
  EXPECT_LT(estimate, kLimit);
  EXPECT_GT(estimate, batch.SpaceUsedLong() / 2);
}

TEST(ParsedSizeTest, MillionsOfEmptyFieldsExceedTheLimit) {
  // Empty VMs, unknown strings, unknown numbers and unknown groups.
  for (const char* field : {"\x1A\x00", "\x7A\x00", "\x78\x00", "\x7B\x7C"}) {
    std::string wire;
    for (int i = 0; i < 2'000'000; ++i) wire.append(field, 2);
    EXPECT_GT(Estimate(wire), kLimit) << static_cast<int>(field[0]);
    EXPECT_GT(Estimate("\x7B\x1A\x01\xFF\x7C" + wire), kLimit) << "after an unknown group";
  }
}

TEST(ParsedSizeTest, MalformedInputIsLeftToTheParser) {
  for (const char* wire : {"\x1A", "\x1A\x7F", "\x1F", "\x1A\xFF\xFF\xFF\xFF\x7F"})
    EXPECT_LT(Estimate(wire), 1000u);
}

}  // namespace
}  // namespace blixard::rpc
