// docs/calling.md tells every outcome as it is.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/service/level_holders.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/format/outcome.h"

namespace blixard::rpc {
namespace {

using scheduler::OutcomeCode;
using StatusByReason = std::map<std::string, std::string>;

StatusByReason ReadTable() {
  std::ifstream page(absl::StrCat(std::getenv("TEST_SRCDIR"), "/", std::getenv("TEST_WORKSPACE"),
                                  "/docs/calling.md"));
  StatusByReason table;
  for (std::string line; std::getline(page, line);) {
    const std::vector<std::string> cells = absl::StrSplit(line, " | ");
    absl::string_view reason = cells.front();
    if (cells.size() < 4 || !absl::ConsumePrefix(&reason, "| `")) continue;
    table.emplace(absl::StripSuffix(reason, "`"), absl::StrReplaceAll(cells[1], {{"`", ""}}));
  }
  return table;
}

void Add(const grpc::Status& status, StatusByReason& to) {
  to.emplace(FindReason(status),
             absl::StatusCodeToString(static_cast<absl::StatusCode>(status.error_code())));
}

TEST(ErrorTableTest, NamesEveryReasonWithItsStatus) {
  StatusByReason given;
  scheduler::Request request;
  request.op = scheduler::RequestOp::kPlaceVms;
  request.name = "a";
  for (size_t code = 1; code <= static_cast<size_t>(scheduler::kLastOutcomeCode); ++code) {
    const auto bytes = scheduler::EncodeOutcome({.code = static_cast<OutcomeCode>(code)});
    v1::SetQuotaResponse response;
    const grpc::Status status = Answer({bytes.data(), bytes.size()}, request, &response);
    if (!FindReason(status).empty()) Add(status, given);
  }
  Add(ToGrpcStatus(absl::InvalidArgumentError("")), given);
  Add(ToGrpcStatus(absl::ResourceExhaustedError("")), given);
  Add(NotExecutedStatus(""), given);
  Add(UpgradeWaitsStatus({}, 0), given);
  EXPECT_EQ(given.size(), 18u);
  EXPECT_EQ(ReadTable(), given);
}

}  // namespace
}  // namespace blixard::rpc
