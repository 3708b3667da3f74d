#include "scheduler/replicated/format/vm_batch.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"

namespace blixard::scheduler {
namespace {

constexpr Resources kSize = {.vcpu_milli = 500, .memory_mib = 512};

std::vector<NewVm> SampleVms() {
  return {{.name = "a", .resources = kSize},
          {.name = "b", .needs = "needs", .labels = "labels"},
          {.name = "c", .needs = "labels", .node = "n1", .runs = true},
          {.name = "d", .needs = "needs", .labels = "others"}};
}

std::string Write(const std::vector<NewVm>& vms, size_t at_least = 2) {
  std::string bytes;
  VmBatchWriter writer(vms.size(), at_least, bytes);
  for (const NewVm& vm : vms) writer.Add(vm);
  return bytes;
}

// Empty: refused.
std::vector<NewVm> Read(absl::string_view bytes) {
  VmBatchReader reader;
  std::vector<NewVm> vms;
  if (!reader.Open(bytes)) return {};
  for (size_t i = 0; i < reader.size(); ++i) {
    const std::optional<NewVm> vm = reader.Next();
    if (!vm) return {};
    vms.push_back(*vm);
  }
  return vms;
}

TEST(VmBatchTest, WhatIsWrittenIsRead) {
  const std::string bytes = Write(SampleVms());
  EXPECT_EQ(Read(bytes), SampleVms());
  VmBatchReader reader;
  ASSERT_TRUE(reader.Open(bytes));
  EXPECT_EQ(reader.at_least(), 2u);
}

TEST(VmBatchTest, EqualTextsStandThereOnce) {
  const std::string text(1000, 'x');
  std::vector<NewVm> vms(100, {.name = "a", .needs = text});
  EXPECT_LT(Write(vms).size(), 2500u);
}

TEST(VmBatchTest, OtherBytesAreRefused) {
  const std::string bytes = Write(SampleVms());
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_TRUE(Read(bytes.substr(0, size)).empty()) << "cut to " << size;
  }
  EXPECT_TRUE(Read(bytes + "x").empty());
  EXPECT_TRUE(Read(Write({{.name = "a b", .resources = kSize}}, 0)).empty());
  EXPECT_TRUE(Read(Write({{.name = "a"}}, 0)).empty()) << "without resources";
  EXPECT_TRUE(Read(Write({{.name = "a", .resources = kSize, .runs = true}}, 0)).empty())
      << "runs, but nobody knows where";
  EXPECT_TRUE(
      Read(Write({{.name = "a", .needs = std::string(kMaxSpecBytes + 1, 'x')}}, 0)).empty());
}

// Texts stand at the end, so that only what has none says where it ends.
TEST(UpdatesTest, OnlyWhatIsGivenChanges) {
  const std::vector<NodeUpdate> nodes = {{},
                                         {.capacity = kSize},
                                         {.traits = ""},
                                         {.traits = "t", .cordoned = false},
                                         {.cordoned = true}};
  for (const NodeUpdate& update : nodes) {
    std::string bytes;
    EncodeNodeUpdate(update, bytes);
    EXPECT_EQ(DecodeNodeUpdate(bytes), update);
    if (update.traits) continue;
    const std::string longer = bytes + "x";
    EXPECT_EQ(DecodeNodeUpdate(longer), std::nullopt);
    EXPECT_EQ(DecodeNodeUpdate(absl::string_view(bytes).substr(0, bytes.size() - 1)), std::nullopt);
  }
  const std::vector<VmUpdate> vms = {
      {}, {.resources = kSize}, {.labels = ""}, {.resources = kSize, .labels = "l"}};
  for (const VmUpdate& update : vms) {
    std::string bytes;
    EncodeVmUpdate(update, bytes);
    EXPECT_EQ(DecodeVmUpdate(bytes), update);
    const std::string longer = bytes + "x";
    if (!update.labels) {
      EXPECT_EQ(DecodeVmUpdate(longer), std::nullopt);
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
