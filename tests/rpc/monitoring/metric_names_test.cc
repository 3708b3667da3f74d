// docs/monitoring.md and /metrics have the same names.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <regex>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/monitoring/pages.h"
#include "rpc/monitoring/reading.h"

namespace blixard::rpc {
namespace {

std::set<std::string> NamesIn(const std::string& text, const std::string& pattern) {
  const std::regex name(pattern);
  std::set<std::string> names;
  for (std::sregex_iterator one(text.begin(), text.end(), name), end; one != end; ++one) {
    names.insert((*one)[1]);
  }
  return names;
}

TEST(MetricNamesTest, TheHandbookNamesEveryMetricAndNoOther) {
  const ChangeCounts changes;
  Reading leading = {.changes = &changes};
  leading.replica.node.peers.resize(1);
  leading.operations.problems = std::make_shared<const v1::ListProblemsResponse>();
  leading.operations.agent_certificate_expiry = absl::UnixEpoch();
  leading.checks.certificates = {{.is_authority = false}, {.is_authority = true}};
  Pages pages({}, nullptr);
  pages.Show(leading);
  std::ifstream file(absl::StrCat(std::getenv("TEST_SRCDIR"), "/", std::getenv("TEST_WORKSPACE"),
                                  "/docs/monitoring.md"));
  const std::string handbook(std::istreambuf_iterator<char>(file), {});
  EXPECT_EQ(NamesIn(pages.Answer({.path = "/metrics"}).text, "# TYPE ([a-z_]+) "),
            NamesIn(handbook.substr(handbook.find("\n## Metrics")), "\n\\| `([a-z_]+)[`{]"));
}

}  // namespace
}  // namespace blixard::rpc
