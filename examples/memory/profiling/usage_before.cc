// Adds up the CPU time that hosts report for their VMs. Profile it with
//
//   tools/alloc_report --svg usage.svg -- //examples/memory/profiling:usage_before
//
// usage_after_test.cc has the change that the report suggests.
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

using Usage = std::unordered_map<std::string, int64_t>;  // CPU ms by "TENANT/VM"

// Not inlined, so that the report tells these two apart from their caller.
[[gnu::noinline]] std::vector<std::string> SplitFields(const std::string& line) {
  return absl::StrSplit(line, ' ');
}
[[gnu::noinline]] std::string MakeKey(const std::string& tenant, const std::string& vm) {
  return tenant + "/" + vm;
}

// Adds a line of the form "TENANT VM CPU_MS". Returns false if it is malformed.
bool Record(const std::string& line, Usage& usage) {
  const std::vector<std::string> fields = SplitFields(line);
  int64_t cpu_ms = 0;
  if (fields.size() != 3 || !absl::SimpleAtoi(fields[2], &cpu_ms)) return false;
  usage[MakeKey(fields[0], fields[1])] += cpu_ms;
  return true;
}

int main() {
  Usage usage;
  for (int vm = 0; vm < 100; ++vm) {
    const std::string line = absl::StrCat("payments-production web-frontend-eu-", vm, " 250");
    for (int report = 0; report < 1000; ++report) {
      if (!Record(line, usage)) return 1;
    }
  }
  return usage.at("payments-production/web-frontend-eu-7") == 250'000 ? 0 : 1;
}
