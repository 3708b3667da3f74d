#include "rpc/cli/ask.h"

#include <gtest/gtest.h>

#include "absl/status/statusor.h"

namespace blixard::rpc {
namespace {

TEST(AskForAllTest, ListingHasTheIndexOfItsFirstPage) {
  struct TwoPages {
    static absl::StatusOr<v1::ListVmsResponse> Ask(const v1::ListVmsRequest& request) {
      v1::ListVmsResponse page;
      page.add_vms();
      page.set_applied_index(10 + request.page_token());
      page.set_next_page_token(request.page_token() == 0 ? 1 : 0);
      return page;
    }
  } client;
  const v1::ListVmsResponse all = AskForAll(client, v1::ListVmsRequest()).value();
  EXPECT_EQ(all.vms_size(), 2);
  EXPECT_EQ(all.applied_index(), 10U);
}

}  // namespace
}  // namespace blixard::rpc
