// A program that logs with Abseil keeps doing so after it includes our headers.
#if __has_include("absl/log/log.h")  // lets tools/lint parse this file with Debian 12's Abseil

#include <cstdlib>

#include "absl/log/check.h"
#include "absl/log/log.h"
#include "absl/log/log_sink.h"
#include "memory_optimization/object_pool.h"
#include "raft/runtime/replica.h"

namespace {

struct CountingSink : absl::LogSink {
  void Send(const absl::LogEntry& /*entry*/) override { ++entries; }

  int entries = 0;
};

}  // namespace

int main() {
  blixard::memory::ObjectPool<int, blixard::memory::KeepContent> pool("numbers", {.max_size = 1});
  CountingSink sink;
  LOG(INFO).ToSinkOnly(&sink) << "only Abseil's LOG has ToSinkOnly";
  CHECK_EQ(sink.entries, 1);
  return EXIT_SUCCESS;
}

#endif
