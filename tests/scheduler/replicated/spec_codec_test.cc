#include "scheduler/replicated/format/spec_codec.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace blixard::scheduler {
namespace {

NodeSpec RichNode() {
  return {
      .name = "n",
      .capacity = {.vcpu_milli = 8000, .memory_mib = 8192, .disk_gib = 10},
      .overcommit = {.vcpu = 4000},
      .others = {{.name = "ports", .amount = 10}},
      .cells = {{.vcpu_milli = 4000, .memory_mib = 4096}, {.vcpu_milli = 4000, .memory_mib = 4096}},
      .devices = {{.model = "T4", .count = 2}},
      .labels = {{.key = "rack", .value = "1"}, {.key = "zone", .value = "caf\xc3\xa9"}},
      .taints = {{.key = "dedicated", .value = "db"}},
      .cordoned = true};
}

VmNeeds RichNeeds() {
  return {.vm = {.resources = {.vcpu_milli = 500, .memory_mib = 512},
                 .others = {{.name = "ports", .amount = 1}},
                 .cells = 1,
                 .devices = {.count = 1, .share = 500, .models = {"T4"}},
                 .required = {{.key = "zone", .values = {"a", "b"}}},
                 .preferred = {{.expression = {.key = "ssd", .op = LabelOperator::kExists}}},
                 .tolerations = {{.any_value = true}},
                 .policy = "fragmentation"},
          .groups = {"db"},
          .lifetime_s = 60};
}

// One kind of spec: bytes in, and the bytes of what they were taken for out; nothing: refused.
struct Codec {
  std::string name;
  std::string bytes{};
  std::function<std::string(absl::string_view)> read_and_write;
};

template <class Spec>
std::string Rewrite(const absl::StatusOr<Spec>& spec, void (*encode)(const Spec&, std::string&)) {
  std::string bytes;
  if (spec.ok()) encode(*spec, bytes);
  return bytes;
}

std::vector<Codec> Codecs() {
  std::vector<Codec> codecs(5);
  codecs[0] = {.name = "traits", .read_and_write = [](absl::string_view bytes) {
                 NodeSpec node = {.name = "n", .capacity = RichNode().capacity};
                 std::string out;
                 if (DecodeTraits(bytes, node).ok()) EncodeTraits(node, out);
                 return out;
               }};
  EncodeTraits(RichNode(), codecs[0].bytes);
  codecs[1] = {.name = "needs", .read_and_write = [](absl::string_view bytes) {
                 return Rewrite(DecodeNeeds(bytes), EncodeNeeds);
               }};
  EncodeNeeds(RichNeeds(), codecs[1].bytes);
  codecs[2] = {.name = "labels", .read_and_write = [](absl::string_view bytes) {
                 return Rewrite(DecodeLabels(bytes), EncodeLabels);
               }};
  EncodeLabels(RichNode().labels, codecs[2].bytes);
  codecs[3] = {.name = "rules", .read_and_write = [](absl::string_view bytes) {
                 return Rewrite(DecodeRules(bytes), EncodeRules);
               }};
  EncodeRules({{.kind = GroupRuleKind::kSpread, .key = "zone", .max_skew = 2}, {}},
              codecs[3].bytes);
  codecs[4] = {.name = "quota", .read_and_write = [](absl::string_view bytes) {
                 return Rewrite(DecodeQuota(bytes), EncodeQuota);
               }};
  EncodeQuota({.amounts = {.vms = 3}, .others = {{.name = "ports", .amount = 9}}}, codecs[4].bytes);
  return codecs;
}

TEST(SpecCodecTest, WhatIsWrittenIsRead) {
  for (const Codec& codec : Codecs()) {
    EXPECT_FALSE(codec.bytes.empty()) << codec.name;
    EXPECT_EQ(codec.read_and_write(codec.bytes), codec.bytes) << codec.name;
  }
  std::string bytes;
  EncodeNeeds(RichNeeds(), bytes);
  EXPECT_EQ(*DecodeNeeds(bytes), RichNeeds());
  NodeSpec node = {.name = "n", .capacity = RichNode().capacity};
  bytes.clear();
  EncodeTraits(RichNode(), bytes);
  ASSERT_TRUE(DecodeTraits(bytes, node).ok());
  EXPECT_EQ(node, RichNode());
}

TEST(SpecCodecTest, WhatIsAsUsualTakesNoBytes) {
  std::string bytes;
  EncodeTraits({.name = "n", .capacity = RichNode().capacity}, bytes);
  EncodeNeeds({.vm = {.resources = RichNeeds().vm.resources}}, bytes);
  EncodeLabels({}, bytes);
  EncodeQuota({}, bytes);
  EXPECT_EQ(bytes, "");
}

// Replicas compare states by these bytes: no spec may have two forms.
TEST(SpecCodecTest, WhatNobodyWroteIsRefusedOrHasNoOtherForm) {
  for (const Codec& codec : Codecs()) {
    SCOPED_TRACE(codec.name);
    for (size_t size = 1; size < codec.bytes.size(); ++size) {
      EXPECT_EQ(codec.read_and_write(codec.bytes.substr(0, size)), "") << "cut to " << size;
    }
    EXPECT_EQ(codec.read_and_write(codec.bytes + "x"), "");
    for (size_t at = 0; at < codec.bytes.size(); ++at) {
      for (int bit = 0; bit < 8; ++bit) {
        std::string harmed = codec.bytes;
        harmed[at] = static_cast<char>(harmed[at] ^ (1 << bit));
        const std::string again = codec.read_and_write(harmed);
        EXPECT_TRUE(again.empty() || again == harmed) << "bit " << bit << " of byte " << at;
      }
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
