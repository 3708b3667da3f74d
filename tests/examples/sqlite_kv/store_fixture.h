// A Store without a replica, in the database that the test links.
#ifndef BLIXARD_TESTS_EXAMPLES_SQLITE_KV_STORE_FIXTURE_H_
#define BLIXARD_TESTS_EXAMPLES_SQLITE_KV_STORE_FIXTURE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/sqlite_kv/store.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshots/snapshot_access.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::sqlite_kv {

struct Stream final : raft::SnapshotSink, raft::SnapshotSource {
  explicit Stream(std::string content = "") : bytes(std::move(content)) {}

  absl::Status Write(absl::string_view more) override {
    absl::StrAppend(&bytes, more);
    return absl::OkStatus();
  }
  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    if (on_read) on_read();
    const size_t size = bytes.copy(into.data(), std::min<size_t>(into.size(), 1000), position);
    position += size;
    return size;
  }

  std::string bytes;
  size_t position = 0;
  std::function<void()> on_read;
};

struct LastOutcome final : raft::OutcomeSink {
  void Set(size_t, absl::string_view outcome) override { text = std::string(outcome); }
  void StopReplica(const absl::Status& error) override { text = "stopped: " + error.ToString(); }

  std::string text;
};

inline std::string BytesOf(raft::StateView& view) {
  Stream stream;
  EXPECT_THAT(view.WriteTo(stream), raft::IsOk());
  return stream.bytes;
}

class StoreFixture : public ::testing::Test {
 protected:
  std::string PathOf(const std::string& name) const { return directory_.path() + "/" + name; }

  void Open(const std::string& name) {
    store_ = nullptr;
    store_ = Store::Open(PathOf(name)).value();
    last_ = raft::SnapshotAccess::Open(*store_, /*checkpoints=*/true).value().index;
  }

  std::string Apply(absl::string_view command) {
    std::string payload;
    raft::AppendPassThroughRequest(command, payload);
    LastOutcome outcome;
    last_ = last_ + 1;
    store_->Apply({.term = {1}, .index = last_}, payload, outcome);
    return outcome.text;
  }

  // Each value is new, because SQLite skips pages that stay the same.
  void PutPages(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string value(4096, static_cast<char>('a' + (last_.value % 23)));
      ASSERT_EQ(Apply(absl::StrCat("put key", i, " ", value)), "ok");
    }
  }

  absl::Status Install(const std::string& bytes) {
    Stream stream(bytes);
    return store_->RestoreDatabase({.term = {7}, .index = {9000}}, stream);
  }

  std::string Get(absl::string_view key) { return store_->Get(key).value().value_or("missing"); }

  VolatileDirectory directory_;
  std::unique_ptr<Store> store_;
  raft::LogIndex last_;
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_TESTS_EXAMPLES_SQLITE_KV_STORE_FIXTURE_H_
