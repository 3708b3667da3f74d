#include "rpc/transport/multi_raft.h"

#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/runtime/group_hub.h"
#include "raft/runtime/groups/group_set.h"
#include "raft/runtime/replica/shortage.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::rpc {
namespace {

absl::Status ValidateThreads(const MultiRaftOptions& options) {
  constexpr size_t kMaxThreads = 256;
  for (const auto& [name, threads] : {std::pair("protocol_threads", options.protocol_threads),
                                      std::pair("log_threads", options.log_threads),
                                      std::pair("apply_threads", options.apply_threads),
                                      std::pair("snapshot_threads", options.snapshot_threads)}) {
    if (threads == 0 || threads > kMaxThreads)
      return absl::InvalidArgumentError(
          absl::StrCat(name, ": want 1 to ", kMaxThreads, ", got ", threads));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<GrpcTransport>> ListenForGrpc(const MultiRaftOptions& options) {
  return GrpcTransport::Listen({.cluster = options.fleet,
                                .self = options.self,
                                .addresses = options.addresses,
                                .tls = options.tls,
                                .trusted_network = options.trusted_network});
}

absl::StatusOr<std::unique_ptr<TcpTransport>> ListenForTcp(const MultiRaftOptions& options) {
  if (options.tls.mode != TlsMode::kOff)
    return absl::InvalidArgumentError("tls: the TCP transport has no TLS; set network to kGrpc");
  if (absl::Status valid = options.tls.Validate(); !valid.ok()) return valid;  // files but no mode
  return TcpTransport::Listen({.cluster = options.fleet,
                               .self = options.self,
                               .addresses = options.addresses,
                               .trusted_network = options.trusted_network});
}

}  // namespace

struct MultiRaft::Parts {
  template <class Wire>
  absl::Status Start(const MultiRaftOptions& options,
                     absl::StatusOr<std::unique_ptr<Wire>> listening) {
    if (!listening.ok()) return listening.status();
    Wire& typed = **listening;
    wire = *std::move(listening);
    stop_wire = [&typed] { typed.Stop(); };
    raft::GroupHubOptions hub_options = {.self = options.self};
    for (const auto& [id, address] : options.addresses) hub_options.configured_peers.insert(id);
    auto created = raft::GroupHub::Create(hub_options, typed);
    if (!created.ok()) return created.status();
    hub = *std::move(created);
    absl::StatusOr<std::unique_ptr<raft::GroupCatalog>> catalog = nullptr;
    if (!options.catalog_directory.empty())
      catalog = raft::GroupCatalog::Open(options.catalog_directory, options.self);
    if (!catalog.ok()) return catalog.status();
    groups = std::make_unique<raft::GroupSet>(
        raft::SharedRuntime::Options{.self = options.self,
                                     .protocol_threads = options.protocol_threads,
                                     .log_threads = options.log_threads,
                                     .apply_threads = options.apply_threads,
                                     .snapshot_threads = options.snapshot_threads,
                                     .max_log_bytes = options.max_log_bytes,
                                     .balances_leaders = options.balance_leaders,
                                     .max_catch_up_bytes = options.max_catch_up_bytes},
        *hub, *std::move(catalog));
    typed.Serve(*hub);
    return absl::OkStatus();
  }

  // Each sends through the next, and the wire also delivers to the hub.
  void Stop() {
    std::call_once(stopped, [this] {
      if (groups) groups->Stop();
      if (hub != nullptr) hub->Stop();
      if (wire != nullptr) stop_wire();
    });
  }

  std::unique_ptr<raft::GroupHub> hub;  // a wire may report to it until it is destroyed
  std::unique_ptr<raft::Transport> wire;
  std::function<void()> stop_wire;
  std::unique_ptr<raft::GroupSet> groups;
  std::once_flag stopped;
};

absl::StatusOr<std::unique_ptr<MultiRaft>> MultiRaft::Start(const MultiRaftOptions& options) {
  if (absl::Status valid = ValidateThreads(options); !valid.ok()) return valid;
  if (options.fleet == raft::ClusterId{0})
    return absl::InvalidArgumentError("fleet: want an ID, got 0");
  return raft::ShortageAsStatus("MultiRaft", [&]() -> absl::StatusOr<std::unique_ptr<MultiRaft>> {
    std::unique_ptr<MultiRaft> made(new MultiRaft(std::make_unique<Parts>()));
    const absl::Status started = options.network == MultiRaftOptions::Network::kGrpc
                                     ? made->parts_->Start(options, ListenForGrpc(options))
                                     : made->parts_->Start(options, ListenForTcp(options));
    if (!started.ok()) return started;
    return made;
  });
}

MultiRaft::MultiRaft(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

MultiRaft::~MultiRaft() { Stop(); }

absl::StatusOr<std::shared_ptr<raft::Replica>> MultiRaft::AddGroup(
    const raft::ReplicaConfig& config, const raft::DiskOptions& disk, const GroupParts& parts,
    std::function<void(const absl::Status&)> on_failure) {
  return parts_->groups->Add(config, disk, {parts.state_machine, parts.planner, parts.leadership},
                             std::move(on_failure));
}

absl::StatusOr<std::shared_ptr<raft::Replica>> MultiRaft::ReopenGroup(
    const raft::ReplicaConfig& config, const raft::DiskOptions& disk, const GroupParts& parts,
    std::function<void(const absl::Status&)> on_failure) {
  return parts_->groups->Reopen(
      config, disk, {parts.state_machine, parts.planner, parts.leadership}, std::move(on_failure));
}

std::vector<MultiRaft::GroupInfo> MultiRaft::ListGroups() const {
  std::vector<GroupInfo> groups;
  for (const auto& [id, record] : parts_->groups->List()) {
    GroupInfo& group = groups.emplace_back(GroupInfo{.id = id, .directory = record.directory});
    if (FindGroup(id) == nullptr) group.state = GroupInfo::State::kClosed;
    if (record.is_tombstone()) group.state = GroupInfo::State::kDestroyed;
  }
  return groups;
}

std::shared_ptr<raft::Replica> MultiRaft::FindGroup(raft::ClusterId group) const {
  return parts_->groups->Find(group);
}

absl::Status MultiRaft::RemoveGroup(raft::ClusterId group) { return parts_->groups->Remove(group); }

absl::Status MultiRaft::DestroyGroup(raft::ClusterId group) {
  return parts_->groups->Destroy(group);
}

void MultiRaft::Stop() { parts_->Stop(); }

}  // namespace blixard::rpc
