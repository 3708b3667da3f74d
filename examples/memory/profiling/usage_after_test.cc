// usage_before.cc without its temporary allocations, and the test that keeps it so.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <unordered_map>

#include "absl/container/inlined_vector.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/expect_allocations.h"
#include "memory_optimization/scratch.h"

namespace {

using blixard::memory::Scratch;
using Usage = std::unordered_map<std::string, int64_t>;  // CPU ms by "TENANT/VM"

// Adds a line of the form "TENANT VM CPU_MS". Returns false if it is malformed.
bool Record(const std::string& line, Usage& usage) {
  const absl::InlinedVector<absl::string_view, 3> fields = absl::StrSplit(line, ' ');
  int64_t cpu_ms = 0;
  if (fields.size() != 3 || !absl::SimpleAtoi(fields[2], &cpu_ms)) return false;
  const Scratch<std::string> key;  // keeps its capacity between calls
  absl::StrAppend(&*key, fields[0], "/", fields[1]);
  usage[*key] += cpu_ms;
  return true;
}

TEST(UsageTest, AKnownVmAllocatesNothing) {
  Usage usage;
  const std::string line = "payments-production web-frontend-eu-7 250";
  ASSERT_TRUE(Record(line, usage));  // stores the VM, and sizes the scratch string
  EXPECT_ALLOCATIONS(0, {
    for (int i = 0; i < 1000; ++i) Record(line, usage);
  });
  EXPECT_EQ(usage.at("payments-production/web-frontend-eu-7"), 1001 * 250);
}

TEST(UsageTest, MalformedLinesAreRejected) {
  Usage usage;
  for (const char* line : {"", "tenant vm", "tenant vm many", "tenant vm 1 2"}) {
    EXPECT_FALSE(Record(line, usage)) << line;
  }
  EXPECT_TRUE(usage.empty());
}

}  // namespace
