#include "rpc/parsing/amount.h"

#include <gtest/gtest.h>

#include <optional>

namespace blixard::rpc::traces {
namespace {

TEST(AmountTest, SizesSayTheirUnitOrAreCountedInTheOneThatIsGiven) {
  EXPECT_EQ(ParseBytes("4G", 1), 4 * kGib);
  EXPECT_EQ(ParseBytes("512MiB", 1), 512 * kMib);
  EXPECT_EQ(ParseBytes("512 MB", 1), 512 * kMib);
  EXPECT_EQ(ParseBytes("32784736Ki", 1), 32784736 * kKib);
  EXPECT_EQ(ParseBytes("1.5t", 1), 1.5 * 1024 * kGib);
  EXPECT_EQ(ParseBytes("16", kGib), 16 * kGib);
  EXPECT_EQ(ParseBytes("16B", kGib), 16);
  EXPECT_EQ(ParseBytes("1,5G", 1, DecimalMark::kComma), 1.5 * kGib);
  EXPECT_EQ(ParseBytes("0", 1), 0);
  for (const char* wrong : {"", "G", "-1G", "4X", "4i", "1e999", "nan", "4 G G"}) {
    EXPECT_EQ(ParseBytes(wrong, 1), std::nullopt) << wrong;
  }
}

TEST(AmountTest, VcpusMayBeThousandths) {
  EXPECT_EQ(ParseVcpus("8"), 8);
  EXPECT_EQ(ParseVcpus("500m"), 0.5);
  EXPECT_EQ(ParseVcpus("m"), std::nullopt);
  EXPECT_EQ(ParseVcpus("8G"), std::nullopt);
}

}  // namespace
}  // namespace blixard::rpc::traces
