// "start" and "end" are saves of a Scheduler, and "log" has the recorded changes between them. They
// come from random calls of every mutating method, as in tests/scheduler/changes. Each entry has
// the digests before and after it, so this also fails if a state's digest changes.
#include <gtest/gtest.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "tests/stored_data/stored_archive.h"

namespace blixard::stored_data {
namespace {

class StoredChangesTest : public StoredArchiveTest {};

TEST_P(StoredChangesTest, TheLogLeadsFromOneSaveToTheOther) {
  scheduler::Scheduler replica;
  const std::string start = ReadWholeFile("start");
  absl::string_view in = start;
  ASSERT_EQ(Decode(in, replica), absl::OkStatus());

  int restarts = 0;
  const auto on_vm = [&](const auto* /*before*/, const auto* after) {
    if (after != nullptr && after->restarts) ++restarts;
  };
  const std::string log = ReadWholeFile("log");
  int entries = 0;
  for (in = log; !in.empty(); ++entries)
    ASSERT_EQ(replica.ApplyChanges(in, on_vm), absl::OkStatus()) << "entry " << entries;
  EXPECT_EQ(entries, 400);
  EXPECT_GT(restarts, 0);

  std::string end;
  ASSERT_EQ(Encode(replica, end), absl::OkStatus());
  EXPECT_TRUE(end == ReadWholeFile("end"));
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredChangesTest, ArchivesOf("changes"), ReleaseName);

}  // namespace
}  // namespace blixard::stored_data
