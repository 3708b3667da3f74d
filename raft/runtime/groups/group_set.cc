#include "raft/runtime/groups/group_set.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <climits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/running_replica.h"
#include "raft/runtime/replica/shortage.h"

namespace blixard::raft {
namespace {

// Their heartbeats, which wait for a tick, must leave enough of the process's messages.
constexpr size_t kMaxGroups = 4096;
static_assert(kMaxGroups <= kMaxLiveMessages / 4);

// A running replica that cannot open its next file has to wait, so the newcomer fails instead.
// Descriptors are allocated from the bottom, so the free ones are quickly found from the top.
absl::Status CheckFreeDescriptors() {
  constexpr int kWanted = 2 + 128;
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return absl::OkStatus();
  int free = 0;
  for (int fd = static_cast<int>(std::min<rlim_t>(limit.rlim_cur, INT_MAX)) - 1; fd >= 0; --fd) {
    if (fcntl(fd, F_GETFD) < 0 && ++free == kWanted) return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(absl::StrCat(
      "another group needs ", kWanted, " free file descriptors, but only ", free, " of ",
      limit.rlim_cur, " are free; raise the limit with ulimit -n or LimitNOFILE"));
}

RunningReplica& RunningReplicaOf(ReplicaOnDisk& member) {
  return static_cast<RunningReplica&>(member.replica());
}

absl::Status CheckNotInCallback() {
  if (!ReplicaDuty::IsInCallback()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a group cannot be removed from a callback; use another thread");
}

absl::Status CatalogIsRequired() {
  return absl::FailedPreconditionError("this call needs a catalog_directory");
}

}  // namespace

absl::Status GroupSet::Reserve(const ReplicaConfig& config) {
  if (config.id != self_) {
    return absl::InvalidArgumentError(absl::StrCat("id: want ", static_cast<uint64_t>(self_),
                                                   ", the ID of this process, got ",
                                                   static_cast<uint64_t>(config.id)));
  }
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return absl::UnavailableError("all groups have been stopped");
  if (groups_.contains(config.cluster))
    return absl::AlreadyExistsError(NameOfGroup(config.cluster) + " has already been added");
  if (groups_.size() >= kMaxGroups)
    return absl::ResourceExhaustedError(
        absl::StrCat("a process runs at most ", kMaxGroups, " groups"));
  absl::Status within = CheckFreeDescriptors();
  if (within.ok()) groups_[config.cluster] = nullptr;
  return within;
}

void GroupSet::Settle(ClusterId id, std::shared_ptr<Group> group) {
  const std::lock_guard lock(mutex_);
  if (group == nullptr) {
    groups_.erase(id);
  } else {
    // Under the lock, so that its first callback finds it.
    hub_.Serve(id, group->member->replica());
    RunningReplicaOf(*group->member).StartTicking();
    groups_[id] = std::move(group);
  }
  settled_.notify_all();
}

absl::StatusOr<std::shared_ptr<Replica>> GroupSet::Add(
    ReplicaConfig config, const DiskOptions& disk, const Parts& parts,
    std::function<void(const absl::Status&)> on_failure) {
  if (absl::Status reserved = Reserve(config); !reserved.ok()) return reserved;
  return Start(std::move(config), disk, parts, std::move(on_failure));
}

absl::StatusOr<std::shared_ptr<Replica>> GroupSet::Reopen(
    ReplicaConfig config, DiskOptions disk, const Parts& parts,
    std::function<void(const absl::Status&)> on_failure) {
  if (catalog_ == nullptr) return CatalogIsRequired();
  if (absl::Status reserved = Reserve(config); !reserved.ok()) return reserved;
  const absl::StatusOr<GroupCatalog::Record> record = catalog_->FindIntact(config.cluster);
  if (!record.ok()) {
    Settle(config.cluster, nullptr);
    return record.status();
  }
  config.voters = record->voters;
  disk.directory = record->directory;
  return Start(std::move(config), disk, parts, std::move(on_failure));
}

absl::StatusOr<std::shared_ptr<Replica>> GroupSet::Start(
    ReplicaConfig config, const DiskOptions& disk, const Parts& parts,
    std::function<void(const absl::Status&)> on_failure) {
  absl::StatusOr<GroupCatalog::Record> record =
      GroupCatalog::Record{.voters = config.voters, .directory = disk.directory};
  absl::StatusOr<std::vector<ReplicaId>> voters = config.voters;
  if (catalog_ != nullptr) {
    record = catalog_->Admit(config.cluster, *record);
    voters = record.ok() ? catalog_->ComputeVoters(*record) : record.status();
  }
  if (!voters.ok()) {
    Settle(config.cluster, nullptr);
    return voters.status();
  }
  config.voters = *std::move(voters);
  config.async_tasks = true;
  // With one seed, all groups would campaign at the same tick and elect the same process.
  config.seed += static_cast<uint64_t>(config.cluster) * 0x9e3779b97f4a7c15;
  std::unique_ptr<FileSystem> snapshot_files;
  if (catalog_ != nullptr && config.voters.empty())
    snapshot_files = catalog_->WatchJoin(config.cluster, *record);
  auto member = ShortageAsStatus(NameOfGroup(config.cluster), [&] {
    return ReplicaOnDisk::Make(config, disk,
                               {.transport = hub_.Join(config.cluster),
                                .state_machine = parts.state_machine,
                                .planner = parts.planner,
                                .leadership = parts.leadership},
                               std::move(on_failure), runtime_.get(), snapshot_files.get());
  });
  if (member.ok() && catalog_ != nullptr) {
    if (absl::Status recorded = catalog_->Put(config.cluster, *record); !recorded.ok())
      member = recorded;
  }
  if (!member.ok()) {
    hub_.Leave(config.cluster);
    Settle(config.cluster, nullptr);
    return member.status();
  }
  if (catalog_ != nullptr && record->state == GroupCatalog::State::kActive &&
      !config.voters.empty())
    RunningReplicaOf(**member).MarkCatalogedFounder();
  const auto group = std::make_shared<Group>(
      Group{runtime_, std::move(snapshot_files), *std::move(member), record->directory});
  Settle(config.cluster, group);
  return std::shared_ptr<Replica>(group, &group->member->replica());
}

std::shared_ptr<Replica> GroupSet::Find(ClusterId id) const {
  const std::lock_guard lock(mutex_);
  const auto found = groups_.find(id);
  if (found == groups_.end() || found->second == nullptr) return nullptr;
  return {found->second, &found->second->member->replica()};
}

std::map<ClusterId, GroupCatalog::Record> GroupSet::List() const {
  if (catalog_ != nullptr) return catalog_->List();
  std::map<ClusterId, GroupCatalog::Record> records;
  const std::lock_guard lock(mutex_);
  for (const auto& [id, group] : groups_) {
    if (group != nullptr) records[id].directory = group->directory;
  }
  return records;
}

bool GroupSet::StopAndReserve(ClusterId id) {
  std::shared_ptr<Group> group;
  {
    std::unique_lock lock(mutex_);
    settled_.wait(lock, [&] { return !groups_.contains(id) || groups_[id] != nullptr; });
    group.swap(groups_[id]);
  }
  if (group == nullptr) return false;
  group->member->replica().Stop();
  hub_.Leave(id);
  group->member->wal_ = nullptr;  // unlocks the directory, whoever still has a handle
  return true;
}

absl::Status GroupSet::Remove(ClusterId id) {
  if (absl::Status outside = CheckNotInCallback(); !outside.ok()) return outside;
  const bool has_run = StopAndReserve(id);
  Settle(id, nullptr);
  return has_run ? absl::OkStatus() : absl::NotFoundError(NameOfGroup(id) + " does not run here");
}

absl::Status GroupSet::Destroy(ClusterId id) {
  if (catalog_ == nullptr) return CatalogIsRequired();
  if (absl::Status outside = CheckNotInCallback(); !outside.ok()) return outside;
  StopAndReserve(id);
  std::unique_lock lock(mutex_);
  const bool is_stopped = is_stopped_;
  lock.unlock();
  absl::Status destroyed =
      is_stopped ? absl::UnavailableError("all groups have been stopped") : catalog_->Destroy(id);
  Settle(id, nullptr);
  return destroyed;
}

void GroupSet::HandOverAndStopIdle() {
  const auto since = std::chrono::steady_clock::now();
  std::unique_lock lock(mutex_);
  std::map<ClusterId, std::shared_ptr<Group>> groups = groups_;
  lock.unlock();
  std::erase_if(groups, [](const auto& group) { return group.second == nullptr; });
  for (const auto& [id, group] : groups) RunningReplicaOf(*group->member).PrepareToStop();
  for (const auto& [id, group] : groups) RunningReplicaOf(*group->member).AwaitHandOver(since);
  // Groups that are applying stop last. Each frees a thread, on which the next group would begin an
  // entry that Stop then has to wait for.
  for (const auto& [id, group] : groups) {
    if (!RunningReplicaOf(*group->member).is_applying()) group->member->replica().Stop();
  }
}

void GroupSet::Stop() {
  CHECK(!ReplicaDuty::IsInCallback()) << "Stop waits for callbacks, so none may call it";
  const std::lock_guard one_at_a_time(stop_mutex_);
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  lock.unlock();
  HandOverAndStopIdle();
  lock.lock();
  while (!groups_.empty()) {
    const ClusterId id = groups_.begin()->first;

    lock.unlock();
    Remove(id).IgnoreError();  // another thread may have been faster
    lock.lock();
  }
  runtime_->Stop();
  if (catalog_ != nullptr) catalog_->Close();
}

}  // namespace blixard::raft
