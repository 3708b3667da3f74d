// A key-value store that is sharded over many Raft groups (docs/multi_raft.md). Each process
// answers each line of its standard input with one line:
//
//   put KEY VALUE   "ok", or "redirect ID" to the shard's leader, which is 0 during an election
//   get KEY         "value VALUE" or "not found"; linearizable at every replica of the shard
//   join KEY        starts an empty replica of the key's shard, so that the shard can move here
//   move KEY ID     moves this process's replica of that shard to process ID, which has joined it
//
// A put that is answered with "error ..." may have taken effect.
#include <glog/logging.h>
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <cstdint>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "raft/core/types.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/transport/multi_raft.h"

namespace blixard::example {
namespace {

struct Flags {
  uint64_t id = 1;
  std::vector<std::string> peers;
  std::string directory;
  size_t shards = 1000;
  size_t founders = SIZE_MAX;
  bool trusted_network = false;
};

std::pair<std::string, std::string> SplitFirstWord(absl::string_view text) {
  return absl::StrSplit(text, absl::MaxSplits(' ', 1));
}

// A request, and each line of a snapshot, is "KEY VALUE".
class Shard final : public raft::StringStateMachine {
 public:
  std::string Get(const std::string& key) const {
    const std::lock_guard lock(mutex_);
    const auto found = values_.find(key);
    return found == values_.end() ? "not found" : "value " + found->second;
  }

 private:
  std::string CarryOut(absl::string_view request) override {
    auto [key, value] = SplitFirstWord(request);
    const std::lock_guard lock(mutex_);
    values_[key] = std::move(value);
    return "ok";
  }

  std::string Save() override {
    std::string state;
    const std::lock_guard lock(mutex_);
    for (const auto& [key, value] : values_) absl::StrAppend(&state, key, " ", value, "\n");
    return state;
  }

  absl::Status Load(absl::string_view state) override {
    const std::lock_guard lock(mutex_);
    values_.clear();
    for (absl::string_view line : absl::StrSplit(state, '\n', absl::SkipEmpty()))
      values_.insert(SplitFirstWord(line));
    return absl::OkStatus();
  }

  mutable std::mutex mutex_;
  std::map<std::string, std::string> values_;  // guarded by mutex_
};

// FNV-1a. Unlike std::hash, it is the same in every process and version.
uint64_t HashOf(absl::string_view key) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const unsigned char byte : key) hash = (hash ^ byte) * 0x100000001b3;
  return hash;
}

absl::Status MoveReplica(raft::Replica& replica, const raft::ReplicaConfig& from,
                         raft::ReplicaId to) {
  using enum raft::MemberChangeType;
  if (replica.Status().node.configuration.HasVoter(to))
    return absl::AlreadyExistsError("that process has a replica of the shard already");
  absl::Status status = raft::TakeLeadershipAndWait(replica);
  if (status.ok()) status = raft::ChangeMembersAndWait(replica, {.changes = {{kAddLearner, to}}});
  if (!status.ok()) return status;
  // This waits until the learner has caught up, and then swaps the two in one joint change.
  return raft::ChangeMembersAndWait(replica, {.changes = {{kAddVoter, to}, {kRemove, from.id}}});
}

class Store {
 public:
  explicit Store(const Flags& flags) : flags_(flags) {}

  absl::Status Start() {
    rpc::MultiRaftOptions options = {.fleet = raft::ClusterId{flags_.shards},
                                     .self = raft::ReplicaId{flags_.id},
                                     .catalog_directory = PathOf("catalog"),
                                     .trusted_network = flags_.trusted_network};
    std::vector<raft::ReplicaId> founders;
    for (size_t id = 1; id <= flags_.peers.size(); ++id) {
      options.addresses[raft::ReplicaId{id}] = flags_.peers[id - 1];
      if (id <= flags_.founders) founders.push_back(raft::ReplicaId{id});
    }
    auto host = rpc::MultiRaft::Start(options);
    if (!host.ok()) return host.status();
    host_ = *std::move(host);
    absl::Status status;
    std::set<raft::ClusterId> known;
    for (const rpc::MultiRaft::GroupInfo& group : host_->ListGroups()) {
      known.insert(group.id);
      if (group.state == rpc::MultiRaft::GroupInfo::State::kDestroyed) continue;
      status.Update(
          host_->ReopenGroup(ConfigOf(group.id), {}, {shards_[group.id]}, LogFailure).status());
    }
    for (uint64_t id = 1; id <= flags_.shards && flags_.id <= flags_.founders && status.ok();
         ++id) {
      if (!known.contains(raft::ClusterId{id})) status = Add(raft::ClusterId{id}, founders);
    }
    return status;
  }

  absl::StatusOr<std::string> Execute(absl::string_view line) {
    constexpr absl::Duration kTimeout = absl::Seconds(5);
    const auto [verb, request] = SplitFirstWord(line);
    const auto [key, argument] = SplitFirstWord(request);
    if (key.empty() || !std::set<std::string>{"get", "put", "join", "move"}.contains(verb))
      return absl::InvalidArgumentError("want put KEY VALUE, get KEY, join KEY or move KEY ID");
    const raft::ClusterId group{HashOf(key) % flags_.shards + 1};
    if (verb == "join") return Acknowledge(Add(group, /*voters=*/{}));
    const std::shared_ptr<raft::Replica> replica = host_->FindGroup(group);
    if (replica == nullptr) return absl::NotFoundError("this process has no replica of the shard");
    if (verb == "move") return Acknowledge(Move(group, argument));
    if (verb == "get") {
      if (absl::Status read = raft::AwaitReadable(*replica, kTimeout); !read.ok()) return read;
      return shards_[group].Get(key);
    }
    absl::StatusOr<std::string> outcome = raft::ProposeAndWait(*replica, request, kTimeout);
    if (!absl::IsFailedPrecondition(outcome.status())) return outcome;
    return absl::StrCat("redirect ", static_cast<uint64_t>(replica->leader()));
  }

 private:
  static void LogFailure(const absl::Status& failure) {
    LOG(ERROR) << "a shard has stopped: " << failure;
  }
  static absl::StatusOr<std::string> Acknowledge(const absl::Status& status) {
    if (!status.ok()) return status;
    return "ok";
  }
  std::string PathOf(const absl::AlphaNum& name) const {
    return absl::StrCat(flags_.directory, "/", name, "-of-", flags_.shards);
  }
  raft::ReplicaConfig ConfigOf(raft::ClusterId group,
                               const std::vector<raft::ReplicaId>& voters = {}) const {
    return {.cluster = group, .id = raft::ReplicaId{flags_.id}, .voters = voters};
  }

  absl::Status Add(raft::ClusterId group, const std::vector<raft::ReplicaId>& voters) {
    return host_
        ->AddGroup(ConfigOf(group, voters), {.directory = PathOf(static_cast<uint64_t>(group))},
                   {shards_[group]}, LogFailure)
        .status();
  }

  // It can be repeated after an error or a crash.
  absl::Status Move(raft::ClusterId group, absl::string_view process) {
    uint64_t to = 0;
    if (!absl::SimpleAtoi(process, &to) || to == 0 || to > flags_.peers.size())
      return absl::InvalidArgumentError(absl::StrCat("ID: want 1 to ", flags_.peers.size()));
    const std::shared_ptr<raft::Replica> replica = host_->FindGroup(group);
    absl::Status status;
    if (!replica->Status().is_removed)
      status = MoveReplica(*replica, ConfigOf(group), raft::ReplicaId{to});
    if (status.ok()) status = host_->DestroyGroup(group);
    if (host_->FindGroup(group) == nullptr) shards_.erase(group);
    return status;
  }

  const Flags& flags_;
  std::map<raft::ClusterId, Shard> shards_;
  std::unique_ptr<rpc::MultiRaft> host_;  // stops before the shards are destroyed
};

// The usual soft limit of 1,024 is enough for only 448 groups.
void RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

int Serve(const Flags& flags) {
  RaiseDescriptorLimit();
  Store store(flags);
  if (const absl::Status started = store.Start(); !started.ok()) {
    std::cerr << "sharded_kv: " << started.message() << "\n";
    return 1;
  }
  for (std::string line; std::getline(std::cin, line);) {
    const absl::StatusOr<std::string> answer = store.Execute(line);
    std::cout << answer.value_or(absl::StrCat("error ", answer.status().message())) << std::endl;
  }
  return 0;
}

}  // namespace
}  // namespace blixard::example

int main(int argc, char** argv) try {
  FLAGS_logtostderr = true;
  FLAGS_minloglevel = google::GLOG_WARNING;
  google::InitGoogleLogging(argv[0]);
  blixard::example::Flags flags;
  CLI::App app(
      "A key-value store on many Raft groups. Reads put KEY VALUE, get KEY, join KEY and move KEY "
      "ID from standard input",
      "sharded_kv");
  app.footer(
      "Example: sharded_kv --id 1 --peers 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 --directory "
      "kv1");
  app.add_option("--id", flags.id, "This process's position among the peers, from 1")->required();
  app.add_option("--peers", flags.peers, "HOST:PORT of every process")->required();
  app.add_option("--directory", flags.directory, "For this process's data")->required();
  app.add_option("--shards", flags.shards,
                 "The same in all processes. Another number is another store")
      ->capture_default_str()
      ->check(CLI::Range(1, 4096));
  app.add_option("--founders", flags.founders,
                 "How many of the first peers start with a replica of every shard. Default: all")
      ->check(CLI::PositiveNumber);
  app.add_flag("--trusted-network", flags.trusted_network,
               "Listen beyond loopback without TLS. Only replicas may be able to reach the port");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  return blixard::example::Serve(flags);
} catch (const std::exception& error) {
  std::cerr << "sharded_kv: " << error.what() << "\n";
  return 1;
}
