// Replicas on real files, in a process whose open and opendir fail with EMFILE and ENFILE.
#include <dirent.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/groups/group_set.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica_on_disk.h"
#include "tests/raft/runtime/log_lines.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

// While it exists, opens in `directory` and reopens fail if `fails` says so for their number.
class FailingOpens {
 public:
  explicit FailingOpens(
      std::string directory, std::function<bool(int)> fails = [](int) { return true; })
      : directory_(std::move(directory)), fails_(std::move(fails)) {
    const std::lock_guard lock(mutex);
    current = this;
  }
  ~FailingOpens() {
    const std::lock_guard lock(mutex);
    current = nullptr;
  }

  int failures() const { return failures_; }

  static int Open(const char* path, int flags, mode_t mode) {
    if (exists && Fails(path)) return -1;
    return static_cast<int>(syscall(SYS_openat, AT_FDCWD, path, flags, mode));
  }

  // Sanitizers open files before they can track a mutex.
  static inline std::atomic<bool> exists = false;

 private:
  static bool Fails(const char* path) {
    const std::lock_guard lock(mutex);
    if (current == nullptr) return false;
    const bool counts =
        absl::StartsWith(path, current->directory_) || absl::StartsWith(path, "/proc/self/fd/");
    if (!counts || !current->fails_(current->opens_++)) return false;
    errno = ++current->failures_ % 2 == 0 ? ENFILE : EMFILE;
    return true;
  }

  static inline std::mutex mutex;
  static inline FailingOpens* current = nullptr;  // guarded by mutex

  const std::string directory_;
  const std::function<bool(int)> fails_;
  int opens_ = 0;  // guarded by mutex
  std::atomic<int> failures_ = 0;
};

}  // namespace

// Both replace the C library's. The labels avoid its declarations, which can be inline wrappers.
int ReplacedOpen(const char* path, int flags, ...) __asm__("open");
DIR* ReplacedOpendir(const char* path) __asm__("opendir");

int ReplacedOpen(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return FailingOpens::Open(path, flags, mode);
}

DIR* ReplacedOpendir(const char* path) {
  const int fd = FailingOpens::Open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
  return fd < 0 ? nullptr : fdopendir(fd);
}

namespace {

using ::testing::HasSubstr;

enum class Threads : uint8_t { kOwn, kShared };

// A replica of one group, as a ReplicaOnDisk or as a MultiRaft with a catalog runs it.
class Host {
 public:
  Host(Threads threads, LocalTransport& wire, ReplicaId id, std::string directory)
      : wire_(wire), id_(id), directory_(std::move(directory)) {
    if (threads == Threads::kOwn) return;
    hub_ = GroupHub::Create({.self = id, .gather = absl::ZeroDuration()}, wire).value();
    groups_ = std::make_unique<GroupSet>(SharedRuntime::Options{.self = id}, *hub_,
                                         GroupCatalog::Open(directory_ + "-catalog", id).value());
  }
  ~Host() {
    wire_.Disconnect(id_);
    on_disk_.reset();
    groups_.reset();
  }

  // Replica 1 founds the group, and the others join it.
  absl::Status Start() {
    ReplicaConfig config = {.cluster = ClusterId{1}, .id = id_, .tick = absl::Milliseconds(2)};
    if (id_ == ReplicaId{1}) config.voters = {id_};
    config.snapshot_entries = 30;
    config.max_retained_bytes = 0;
    const DiskOptions disk = {
        .directory = directory_, .reserve_bytes = 0, .segment_bytes = 128 << 10};
    const auto fail = [](const absl::Status& failure) { ADD_FAILURE() << failure; };
    if (groups_ != nullptr) {
      const auto added = groups_->Add(config, disk, {.state_machine = state_}, fail);
      if (added.ok()) wire_.Connect(id_, *hub_);
      return added.status();
    }
    auto started =
        ReplicaOnDisk::Start(config, disk, {.transport = wire_, .state_machine = state_}, fail);
    if (!started.ok()) return started.status();
    on_disk_ = *std::move(started);
    wire_.Connect(id_, replica());
    return absl::OkStatus();
  }

  Replica& replica() { return on_disk_ ? on_disk_->replica() : *groups_->Find(ClusterId{1}); }
  GroupSet* groups() { return groups_.get(); }
  size_t applied() const { return state_.journal().size(); }

 private:
  LocalTransport& wire_;
  const ReplicaId id_;
  const std::string directory_;
  JournalStateMachine state_;
  std::unique_ptr<GroupHub> hub_;
  std::unique_ptr<GroupSet> groups_;
  std::unique_ptr<ReplicaOnDisk> on_disk_;
};

class DescriptorShortageTest : public testing::TestWithParam<Threads> {
 protected:
  DescriptorShortageTest() { FailingOpens::exists = true; }

  std::unique_ptr<Host> MakeHost(uint64_t id) {
    return std::make_unique<Host>(GetParam(), wire_, ReplicaId{id}, PathOf(id));
  }
  std::unique_ptr<Host> StartHost(uint64_t id) {
    std::unique_ptr<Host> host = MakeHost(id);
    CHECK_EQ(host->Start(), absl::OkStatus());
    return host;
  }
  std::string PathOf(uint64_t id) const { return absl::StrCat(root_->path(), "/", id); }

  static void Write(Replica& replica, int count) {
    ReplicaGroup::Await([&] { return replica.leader() != kNoReplica; }, "a leader");
    for (int i = 0; i < count; ++i)
      CHECK_EQ(ProposeAndWait(replica, std::string(4000, 'x'), absl::Minutes(1)).status(),
               absl::OkStatus());
  }

  // Proposes more than the open segments hold, until the log waits. Returns how many proposals.
  size_t ProposeUntilTheLogWaits(Replica& replica) {
    size_t proposed = 0;
    while (true) {
      bool waits = false;
      ReplicaGroup::Await(
          [&] {
            waits = absl::StrContains(log_.text(), "waiting for a free file descriptor");
            return waits || box_.size() == proposed;
          },
          "an answer or a warning");
      if (waits) return proposed;
      auto proposal = AcquireRaftProposal();
      proposal->request.assign(4000, 'x');
      proposal->listener = &box_;
      CHECK_EQ(replica.Propose(proposal), absl::OkStatus());
      ++proposed;
    }
  }

  std::unique_ptr<VolatileDirectory> root_ = std::make_unique<VolatileDirectory>();
  LocalTransport wire_;
  LogLines log_;
  AnswerBox box_;
};

INSTANTIATE_TEST_SUITE_P(, DescriptorShortageTest,
                         testing::Values(Threads::kOwn, Threads::kShared));

// Elects, makes and recycles segments, and saves, sends, receives and restores snapshots.
TEST_P(DescriptorShortageTest, GroupSurvivesAShortageAtEachOpen) {
  constexpr int kPeriod = 16;
  for (int phase = 0; phase < kPeriod; ++phase) {
    SCOPED_TRACE(phase);
    root_ = std::make_unique<VolatileDirectory>();
    std::unique_ptr<Host> joiner = StartHost(2);
    std::unique_ptr<Host> founder = StartHost(1);
    {
      const FailingOpens opens(root_->path(), [=](int n) { return (n + phase) % kPeriod < 2; });
      Write(founder->replica(), 100);
      ReplicaGroup::Await(
          [&] { return founder->replica().Status().node.first_index > LogIndex{1}; },
          "a compaction");
      ASSERT_EQ(ChangeMembersAndWait(founder->replica(),
                                     {.changes = {{MemberChangeType::kAddLearner, ReplicaId{2}}}}),
                absl::OkStatus());
      ReplicaGroup::Await([&] { return joiner->applied() == 100; }, "a restore");
      Write(founder->replica(), 50);
      ReplicaGroup::Await([&] { return joiner->applied() == 150; }, "replication");
      EXPECT_GT(joiner->replica().Status().counters.snapshots.received, 0U);
      EXPECT_GT(opens.failures(), 0);
    }
    founder.reset();
    founder = StartHost(1);
    ReplicaGroup::Await([&] { return founder->applied() == 150; }, "the replay");
  }
}

TEST_P(DescriptorShortageTest, WriteWaitsWhileReadsAndOtherGroupsGoOn) {
  JournalStateMachine other_state;
  const std::unique_ptr<Host> host = StartHost(1);
  Write(host->replica(), 1);
  size_t proposed = 0;
  {
    const FailingOpens opens(PathOf(1) + "/");
    proposed = ProposeUntilTheLogWaits(host->replica());
    EXPECT_THAT(log_.text(), HasSubstr("Too many open files"));
    if (host->groups() != nullptr) {
      const auto other = host->groups()->Add(
          {.cluster = ClusterId{2}, .id = ReplicaId{1}, .voters = {ReplicaId{1}}},
          {.directory = PathOf(2), .reserve_bytes = 0}, {.state_machine = other_state}, nullptr);
      Write(*other.value(), 40);
    }
    const int failures = opens.failures();
    ReplicaGroup::Await([&] { return opens.failures() > failures + 10; }, "retries");
    EXPECT_EQ(AwaitReadable(host->replica()), absl::OkStatus());
    const NodeStatus node = host->replica().Status().node;
    EXPECT_LE(node.commit_index, node.stable_index);
    EXPECT_EQ(ProposeAndWait(host->replica(), "y", absl::Milliseconds(20)).status().code(),
              absl::StatusCode::kUnknown);
  }
  EXPECT_EQ(box_.Await(proposed).back().end, ProposalEnd::kCommitted);
  Write(host->replica(), 1);
}

TEST_P(DescriptorShortageTest, StopEndsTheWaitAndLosesNoAcknowledgedWrite) {
  std::unique_ptr<Host> host = StartHost(1);
  Write(host->replica(), 1);
  size_t acknowledged = 1;
  {
    const FailingOpens opens(root_->path());
    const size_t proposed = ProposeUntilTheLogWaits(host->replica());
    host.reset();
    ASSERT_EQ(box_.size(), proposed);
    for (const AnswerBox::Answer& answer : box_.Await(proposed))
      acknowledged += answer.end == ProposalEnd::kCommitted ? 1 : 0;
  }
  host = StartHost(1);
  Write(host->replica(), 1);
  EXPECT_GT(host->applied(), acknowledged);
}

TEST_P(DescriptorShortageTest, SnapshotIsRetriedWithoutFurtherWrites) {
  const std::unique_ptr<Host> host = StartHost(1);
  const auto counters = [&] { return host->replica().Status().counters.snapshots; };
  Write(host->replica(), 1);
  {
    const FailingOpens opens(PathOf(1) + "/snapshots");
    host->replica().Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
    ReplicaGroup::Await([&] { return counters().failed > 1; }, "two attempts");
    EXPECT_THAT(log_.text(), HasSubstr("Too many open files"));
  }
  ReplicaGroup::Await([&] { return counters().taken == 1; }, "a snapshot");
}

TEST_P(DescriptorShortageTest, StartFailsAtEachOpen) {
  bool has_started = false;
  int first = 0;
  for (; !has_started; ++first) {
    root_ = std::make_unique<VolatileDirectory>();
    const std::unique_ptr<Host> host = MakeHost(1);
    {
      const FailingOpens opens(root_->path(), [=](int n) { return n >= first; });
      const absl::Status started = host->Start();
      has_started = started.ok();
      if (!has_started) {
        EXPECT_EQ(started.code(), absl::StatusCode::kInternal) << started;
        EXPECT_THAT(started.message(), HasSubstr("Too many open files"));
      }
    }
    if (!has_started) CHECK_EQ(host->Start(), absl::OkStatus());
    for (const char* file : {"/HAS_LOG", "/wal/INITIAL_VOTERS"})
      EXPECT_EQ(access((PathOf(1) + file).c_str(), F_OK), 0) << file;
  }
  EXPECT_GT(first, 10);
}

TEST(LeaderWithoutDescriptorsTest, HandsOver) {
  ReplicaGroup group({.size = 3, .segment_bytes = 128 << 10});
  for (const uint64_t id : {1, 2, 3}) group.Start(id);
  const uint64_t leader = group.Elect();
  group.disk(leader).FailOpens({});
  ReplicaGroup::Await(
      [&] {
        ProposeAndWait(group.replica(leader), std::string(4000, 'x'), absl::Milliseconds(100))
            .IgnoreError();
        return group.AwaitLeader() != leader;
      },
      "another leader");
  EXPECT_TRUE(ProposeAndWait(group.replica(group.AwaitLeader()), "x").ok());
  EXPECT_EQ(group.replica(leader).Status().failure, absl::OkStatus());
}

}  // namespace
}  // namespace blixard::raft
