#include "rpc/backup/restored_cluster.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/storage/snapshot_store.h"
#include "rpc/backup/backup_file.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/storage/memory_file_system.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/scheduler/replicated/sample_commands.h"
#include "tests/scheduler/replicated/stored_history.h"

namespace blixard::rpc {
namespace {

using ::blixard::raft::ClusterId;
using ::blixard::raft::IsOk;
using ::blixard::raft::ReplicaId;
using ::blixard::raft::StatusIs;
using ::testing::HasSubstr;

constexpr char kPath[] = "/one.backup";

class ToFile : public raft::SnapshotSink {
 public:
  explicit ToFile(BackupWriter& writer) : writer_(writer) {}
  absl::Status Write(absl::string_view bytes) override { return writer_.Write(bytes); }

 private:
  BackupWriter& writer_;
};

class RestoredClusterTest : public ::testing::Test {
 protected:
  // A backup of a cluster with one node and, if asked for, a VM on it.
  void Save(bool with_vm = true) {
    scheduler::PlacementStateMachine machine({});
    scheduler::CommitEntry(
        17,
        with_vm ? std::vector{scheduler::RegisterNode(1, "n1"), scheduler::CreateVm(2, "a")}
                : std::vector{scheduler::DeleteVm(1, "absent")},
        machine);
    const auto writer = BackupWriter::Create(files_, kPath);
    ASSERT_THAT(writer, IsOk());
    ToFile sink(**writer);
    ASSERT_THAT(machine.Freeze()->WriteTo(sink), IsOk());
    ASSERT_THAT((*writer)->Commit(), IsOk());
  }

  static RestoreOptions Options() {
    RestoreOptions options;
    options.backup = kPath;
    options.directory = "/data/new";
    options.cluster = ClusterId{5};
    options.voters = {{ReplicaId{1}, "10.0.0.1:7000"}, {ReplicaId{2}, "http://10.0.0.2:7000"}};
    options.random = 77;
    options.time = absl::FromUnixSeconds(1'800'000'000);
    return options;
  }

  raft::MemoryFileSystem files_;
};

TEST_F(RestoredClusterTest, NewerBackupIsSavedByItsChecksumButNotRestored) {
  // A later format, and this format with a header whose first field says feature level 99.
  for (const std::string& start :
       {std::string("BXSTATE\4"), std::string("BXSTATE\3\2\0\0\0\x08\x63", 14)}) {
    const auto writer = BackupWriter::Create(files_, kPath);
    ASSERT_THAT((*writer)->Write(start + std::string(200'000, 'x')), IsOk());
    ASSERT_THAT((*writer)->Commit(), IsOk());
    const auto saved = VerifySavedBackup(files_, kPath);
    ASSERT_THAT(saved, IsOk());
    EXPECT_TRUE(saved->is_checksum_only);
    EXPECT_FALSE(VerifyBackup(files_, kPath).ok());
    EXPECT_FALSE(RestoreCluster(files_, Options()).ok());

    ASSERT_THAT((*files_.Open(kPath, raft::OpenMode::kExisting))->Write(150'000, "y"), IsOk());
    EXPECT_THAT(VerifySavedBackup(files_, kPath),
                StatusIs(absl::StatusCode::kDataLoss, HasSubstr("checksum")));
  }
  Save();
  EXPECT_EQ(VerifySavedBackup(files_, kPath).value().vms, 1U);
}

TEST_F(RestoredClusterTest, TheNewGroupBeginsWithTheStateAndItsOwnMembers) {
  Save();
  const absl::StatusOr<BackupSummary> verified = VerifyBackup(files_, kPath);
  ASSERT_THAT(verified, IsOk());
  EXPECT_EQ(verified->applied_index, 17u);
  EXPECT_EQ(verified->nodes, 1u);
  EXPECT_EQ(verified->vms, 1u);
  ASSERT_THAT(RestoreCluster(files_, Options()), IsOk());

  files_.Crash();  // it is on the disk
  const auto store = raft::SnapshotStore::Open(
      files_, {.directory = "/data/new/snapshots", .cluster = ClusterId{5}});
  ASSERT_THAT(store, IsOk());
  const std::optional<raft::SnapshotMeta> newest = (*store)->newest();
  ASSERT_TRUE(newest.has_value());
  EXPECT_EQ(newest->last, (raft::EntryId{.term = {1'800'000'000}, .index = {180'000'000'000'000}}));
  EXPECT_THAT(newest->configuration.voters, ::testing::ElementsAre(ReplicaId{1}, ReplicaId{2}));
  ASSERT_EQ(newest->configuration.addresses.size(), 2u);
  EXPECT_EQ(newest->configuration.addresses[1].address, "10.0.0.2:7000");
}

TEST_F(RestoredClusterTest, ClockThatWouldExhaustTheLogIndexIsRefused) {
  Save();
  RestoreOptions options = Options();
  options.time = absl::FromUnixSeconds(100'000'000'000);
  EXPECT_THAT(RestoreCluster(files_, options),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("system clock")));
}

TEST_F(RestoredClusterTest, AnEmptyClusterCanBeRestored) {
  Save(/*with_vm=*/false);
  EXPECT_THAT(RestoreCluster(files_, Options()), IsOk());
}

TEST_F(RestoredClusterTest, ADirectoryWithAReplicaIsLeftAlone) {
  Save();
  ASSERT_THAT(RestoreCluster(files_, Options()), IsOk());
  EXPECT_THAT(RestoreCluster(files_, Options()),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("/data/new")));
}

TEST_F(RestoredClusterTest, SoIsOneWhoseReplicaHasTakenNoSnapshotYet) {
  Save();
  ASSERT_THAT(files_.MakeDirectory("/data/new"), IsOk());
  ASSERT_THAT(files_.MakeDirectory("/data/new/wal"), IsOk());
  ASSERT_THAT(files_.Open("/data/new/wal/1.log", raft::OpenMode::kCreate), IsOk());
  EXPECT_THAT(RestoreCluster(files_, Options()),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("holds a replica")));
}

TEST_F(RestoredClusterTest, WrongOptionsAreNamed) {
  Save();
  RestoreOptions options = Options();
  options.voters.clear();
  EXPECT_THAT(RestoreCluster(files_, options),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("at least one peer")));
  options = Options();
  options.voters[ReplicaId{2}] = "nowhere";
  EXPECT_THAT(RestoreCluster(files_, options),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("nowhere")));
  options = Options();
  options.directory.clear();
  EXPECT_THAT(RestoreCluster(files_, options),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("directory")));
  options = Options();
  options.time = absl::Time();
  EXPECT_THAT(RestoreCluster(files_, options),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("time")));
  options = Options();
  options.backup = "/none";
  EXPECT_THAT(RestoreCluster(files_, options),
              StatusIs(absl::StatusCode::kNotFound, HasSubstr("/none")));
}

TEST_F(RestoredClusterTest, NothingIsMadeOfADamagedBackup) {
  Save();
  std::string content = files_.Content(kPath);
  content[content.size() / 2] ^= 1;
  files_.SetContent(kPath, content);
  EXPECT_THAT(VerifyBackup(files_, kPath), StatusIs(absl::StatusCode::kDataLoss, ::testing::_));
  EXPECT_THAT(RestoreCluster(files_, Options()),
              StatusIs(absl::StatusCode::kDataLoss, ::testing::_));
  EXPECT_EQ(files_.Paths().size(), 1u);
}

TEST_F(RestoredClusterTest, BackupOfLevel0IsHeldAtTheCurrentLevel) {
  const auto writer = BackupWriter::Create(files_, kPath);
  ASSERT_THAT((*writer)->Write(scheduler::ReadStoredHistory("small").entries.back().snapshot),
              IsOk());
  ASSERT_THAT((*writer)->Commit(), IsOk());
  EXPECT_EQ(RestoreCluster(files_, Options()).value().vms, 1U);
  const auto store = raft::SnapshotStore::Open(
      files_, {.directory = "/data/new/snapshots", .cluster = ClusterId{5}});
  EXPECT_EQ(store.value()->newest().value().configuration.feature_level,
            (raft::FeatureLevel{.raft = raft::kNewestRaftLevel,
                                .state_machine = scheduler::kOldestLevel}));
}

}  // namespace
}  // namespace blixard::rpc
