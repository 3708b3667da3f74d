// A cluster that is lost comes back from a backup: with the rows of its moment, members of its own,
// and no number that was given before.
#include <signal.h>

#include <atomic>
#include <filesystem>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/storage/posix_file.h"
#include "rpc/backup/backup_file.h"
#include "rpc/backup/restored_cluster.h"
#include "rpc/client/backup_client.h"
#include "rpc/client/replica_client.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/replay/verification.h"
#include "tests/integration/cluster_processes.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(60);

class BackupTest : public ClusterProcesses {
 protected:
  void SetUp() override {
    ClusterProcesses::SetUp();
    v1::RegisterNodeRequest node;
    node.set_name("n1");
    node.mutable_capacity()->set_vcpu_milli(1'000'000);
    node.mutable_capacity()->set_memory_mib(1'000'000);
    const auto registered = client_->RegisterNode(node);
    ASSERT_TRUE(registered.ok()) << registered.status();
  }

  absl::StatusOr<v1::CreateVmResponse> Create(const std::string& name) {
    v1::CreateVmRequest create;
    create.set_name(name);
    create.mutable_resources()->set_vcpu_milli(1);
    create.mutable_resources()->set_memory_mib(1);
    return client_->CreateVm(create);
  }

  std::string BackupPath() const { return absl::StrCat(directory_.path(), "/one.backup"); }

  absl::Status Save(const std::string& address) {
    const auto writer = BackupWriter::Create(files_, BackupPath());
    if (!writer.ok()) return writer.status();
    const absl::Status saved = SaveState(
        {.endpoint = address}, [&](absl::string_view bytes) { return (*writer)->Write(bytes); });
    return saved.ok() ? (*writer)->Commit() : saved;
  }

  // Until each replica knows whose it is, as all do soon after the cluster's beginning.
  void AwaitIdentity() {
    const absl::Time deadline = absl::Now() + kPatience;
    for (const std::string& address : addresses()) {
      while (true) {
        const auto status = ReplicaClient(address, absl::Seconds(5)).GetStatus();
        if (status.ok() && status->raft_level() != 0) break;
        ASSERT_LT(absl::Now(), deadline) << address;
        absl::SleepFor(absl::Milliseconds(20));
      }
    }
  }

  void StopAll() {
    for (const DevCluster::Member& member : cluster_->members()) {
      cluster_->Signal(member.id, SIGTERM);
    }
    for (const DevCluster::Member& member : cluster_->members()) {
      ASSERT_TRUE(cluster_->Wait(member.id, kPatience).has_value());
    }
  }

  raft::PosixFileSystem files_;
};

TEST_F(BackupTest, ALostClusterBeginsAnewFromTheBackup) {
  AwaitIdentity();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Create(absl::StrCat("vm-", i)).ok());
  const auto before = ReadReplicas(addresses(), kPatience);
  ASSERT_TRUE(before.ok()) << before.status();
  const absl::Status saved = Save(addresses()[AwaitLeader() % 3]);  // a follower
  ASSERT_TRUE(saved.ok()) << saved;
  const auto later = Create("later");
  ASSERT_TRUE(later.ok()) << later.status();
  StopAll();

  RestoreOptions options;
  options.backup = BackupPath();
  options.directory = absl::StrCat(directory_.path(), "/restored");
  options.random = 7;
  options.time = absl::Now();
  for (const DevCluster::Member& member : cluster_->members()) {
    options.voters.emplace(raft::ReplicaId{member.id}, member.address);
  }
  const auto restored = RestoreCluster(files_, options);
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_EQ(restored->vms, 100u);
  for (const DevCluster::Member& member : cluster_->members()) {
    std::filesystem::rename(member.data_directory, absl::StrCat(member.data_directory, "-old"));
    std::filesystem::copy(options.directory, member.data_directory,
                          std::filesystem::copy_options::recursive);
    Restart(member.id);
  }

  const auto after = ReadReplicas(addresses(), kPatience);
  ASSERT_TRUE(after.ok()) << after.status();
  for (const ReplicaContent& replica : *after) {
    ASSERT_EQ(replica.vms.size(), 100u);
    for (size_t i = 0; i < replica.vms.size(); ++i) {
      // Generations jump ahead, so that nodes reject assignments from before the restore.
      v1::Vm expected = before->front().vms[i];
      const uint64_t generation = replica.vms[i].status().generation();
      EXPECT_GT(generation, expected.status().generation() + 1'000'000);
      expected.mutable_status()->set_generation(generation);
      EXPECT_EQ(replica.vms[i].SerializeAsString(), expected.SerializeAsString());
    }
  }
  const auto fresh = Create("fresh");
  ASSERT_TRUE(fresh.ok()) << fresh.status();
  EXPECT_GT(fresh->placement().vm_id(), later->placement().vm_id() + 1'000'000)
      << "no number is given twice";

  // Both the position of the backup and a later one belong to the old history.
  for (const uint64_t index : {restored->applied_index, restored->applied_index + 1}) {
    v1::WatchRequest watch;
    watch.set_after_index(index);
    const auto client = PlacementClient::Create({.endpoints = addresses()}).value();
    EXPECT_EQ(client->Watch(watch, [](const v1::WatchResponse&) { return false; }).code(),
              absl::StatusCode::kOutOfRange);
  }

  // A replica that comes back on what it had belongs to the old group: it gets nothing.
  cluster_->Signal(3, SIGTERM);
  const std::string data = cluster_->members()[2].data_directory;
  ASSERT_TRUE(cluster_->Wait(3, kPatience).has_value());
  std::filesystem::remove_all(data);
  std::filesystem::rename(absl::StrCat(data, "-old"), data);
  Restart(3);
  ASSERT_TRUE(Create("without-3").ok());
  const auto old = ReplicaClient(addresses()[2], kPatience).GetStatus();
  const auto leader = ReplicaClient(addresses()[AwaitLeader() - 1], kPatience).GetStatus();
  ASSERT_TRUE(old.ok() && leader.ok());
  EXPECT_NE(old->group_identity(), leader->group_identity());
  EXPECT_EQ(old->leader_id(), 0u) << old->DebugString();
}

TEST_F(BackupTest, ACopyIsOfOneMomentWhileVmsComeAndGo) {
  std::atomic<bool> stop{false};
  std::atomic<int> created{0};
  std::thread load([&] {
    for (int i = 0; !stop.load(); ++i) {
      const auto made = Create(absl::StrCat("vm-", i));
      ASSERT_TRUE(made.ok()) << made.status();
      created.fetch_add(1);
    }
  });
  for (int round = 0; round < 12; ++round) {
    const int answered = created.load();
    const absl::Status saved = Save(addresses()[static_cast<size_t>(round) % 3]);
    EXPECT_TRUE(saved.ok()) << saved;
    const auto summary = VerifyBackup(files_, BackupPath());  // its digest, too
    EXPECT_TRUE(summary.ok()) << summary.status();
    if (summary.ok()) {
      EXPECT_GE(summary->vms, static_cast<uint64_t>(answered)) << "all that was answered before";
    }
  }
  stop.store(true);
  load.join();
}

}  // namespace
}  // namespace blixard::rpc
