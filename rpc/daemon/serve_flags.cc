#include "rpc/daemon/serve_flags.h"

#include <map>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/client/member_id.h"
#include "rpc/daemon/option_rules.h"
#include "rpc/daemon/process_log.h"

namespace blixard::rpc {
namespace {

void AddNumber(CLI::App& command, const std::string& name, uint64_t& value, uint64_t low,
               uint64_t high, const char* what) {
  command.add_option(name, value, what)->capture_default_str()->check(CLI::Range(low, high));
}

void AddIdentity(CLI::App& command, ServeFlags& flags) {
  command.add_option("--id", flags.id, "ID of this replica, 1 or higher. Required")
      ->check(WrongMemberId);
  command.add_option("--peer", flags.peers,
                     "Replica address, ID=HOST:PORT. Repeat for every replica, including this one. "
                     "Addresses stored in the cluster membership take precedence. Required");
  command.add_flag("--force-peer-addresses", flags.service.force_peer_addresses,
                   "Never try a replica's stored address if it has a --peer flag, which is "
                   "otherwise only the fallback. Loses no data. Remove it once blixardctl "
                   "cluster add has stored the new addresses");
  command.add_flag("--join", flags.service.join,
                   "Join an existing cluster instead of bootstrapping: with an empty data "
                   "directory, wait for blixardctl cluster add. Safe on any replica that has data");
  command.add_flag("--no-forwarding", flags.service.no_forwarding,
                   "Respond NotLeader instead of forwarding writes to the leader");
  command.add_option("--data-dir", flags.service.data_directory,
                     "Data directory, exclusive to this replica; created if missing. Required");
  command.add_option("--listen", flags.service.listen,
                     "Listen address, HOST:PORT. Default: this replica's --peer address");
  command.add_option(
      "--raft-address", flags.raft_addresses,
      "Separate address of a replica for Raft traffic, ID=HOST:PORT. Repeat for every "
      "replica that has one, including this one. Default: its --peer address");
  command.add_option("--raft-listen", flags.service.raft_listen,
                     "Listen address for Raft traffic, HOST:PORT. Default: this replica's "
                     "--raft-address, if it has one");
  command
      .add_option("--cluster", flags.cluster, "Cluster ID; peers with a different ID are rejected")
      ->capture_default_str()
      ->check(WrongMemberId);
  command.add_flag("--reuse-port", flags.service.reuse_port,
                   "Set SO_REUSEPORT, to bind a port that the parent process has reserved");
}

void AddTls(CLI::App& command, ServeFlags& flags) {
  command
      .add_option("--tls", flags.tls,
                  "TLS mode. only: require TLS and authentication. off: plaintext, with full "
                  "access for every client. both: accept either, during a migration. "
                  "Required unless all listen addresses are loopback, where the default is off")
      ->check([](const std::string& mode) {
        // check-config prints an unset value as "".
        return mode.empty() ? "" : CLI::IsMember({"off", "both", "only"})(mode);
      });
  command.add_option("--tls-ca", flags.service.tls.files.authority,
                     "CA bundle (PEM) for verifying client and replica certificates");
  command.add_option(
      "--tls-cert", flags.service.tls.files.certificate,
      "Certificate (PEM) of this replica, valid for every name that it is reached by");
  command.add_option("--tls-key", flags.service.tls.files.key, "Private key (PEM) for --tls-cert");
  command.add_option("--tls-peer-ca", flags.service.tls.peer_authority,
                     "CA certificate (PEM) for verifying peers. Use a different CA for clients, so "
                     "that they cannot pose as replicas");
  command.add_option("--tls-crl", flags.service.tls.files.crl,
                     "Certificate revocation lists (PEM) of any of the CAs. Reloaded when changed; "
                     "also applies to open connections. Default: none");
  command.add_option("--tokens", flags.service.tls.tokens,
                     "Bearer token file. Each line has the SHA-256 of a token, a role (viewer, "
                     "operator, tenant:NAME or node:NAME) and a client name");
  command.add_flag("--tenant-disk-forget,!--no-tenant-disk-forget", flags.tenant_disk_forget,
                   "Allow disk forget to the role tenant, which can then fill the storage beyond "
                   "its quota. Set it on all replicas. Default: only operators forget disks, "
                   "as with --no-tenant-disk-forget");
  command.add_option("--audit-log", flags.service.audit_log,
                     "Audit log file: one JSON line per write, with caller, request and result. "
                     "Default: disabled");
}

void AddMonitoring(CLI::App& command, ServeFlags& flags) {
  command.add_option(
      "--http", flags.service.http,
      "Address for the dashboard, /healthz, /readyz and Prometheus /metrics: "
      "HOST:PORT, or PORT for loopback only. Uses HTTPS if TLS is enabled. Default: disabled");
  command.add_option("--log-level", flags.service.log_level, "Minimum severity to log")
      ->capture_default_str()
      ->check(CLI::IsMember(kLogLevels));
  command
      .add_option(
          "--log-format", flags.service.log_format,
          "Log format; json writes one object per line with time, level, source and message")
      ->capture_default_str()
      ->check(CLI::IsMember(kLogFormats));
}

void AddTuning(CLI::App& command, ServeFlags& flags) {
  command.add_option("--fence-command", flags.service.fence_command,
                     "Absolute path of a program that powers off a silent node. The leader runs it "
                     "without a shell as PROGRAM NODE INCARNATION, and fences the node if it exits "
                     "with 0. Default: only operators fence");
  command.add_option(
      "--maintenance-command", flags.service.maintenance_command,
      "Absolute path of a program that maintains an empty node and returns after its reboot. For "
      "blixardctl maintenance start --run-command, the leader runs it without a shell as PROGRAM "
      "NODE INCARNATION. Default: operators confirm each node");
  command.add_flag("--hold-level", flags.service.hold_level,
                   "Hold the cluster at its current feature level, so that replicas can be rolled "
                   "back to the previous version. Setting it on one replica is enough. Default: "
                   "finalize the upgrade, irreversibly, once all replicas support the new level");
  command.add_flag("--tie-breaker", flags.service.tie_breaker,
                   "Vote and store the state, but lead only while no other voter can, and run no "
                   "maintenance command. For a small or remote third machine. Default: any voter "
                   "may stay the leader");
  AddNumber(command, "--scheduler-cache-mib", flags.scheduler_cache_mib, 1, kMaxMib,
            "Memory budget of the scheduler's indexes and caches, in MiB");
  for (const NumericSetting& setting : NumericSettings()) {
    AddNumber(command, absl::StrCat("--", setting.name), flags.service.*setting.value,
              setting.least, setting.most, setting.help);
  }
}

absl::Status AddAddress(absl::string_view flag, const std::string& peer,
                        std::map<raft::ReplicaId, std::string>& addresses) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(peer, absl::MaxSplits('=', 1));
  if (parts.second.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(flag, ": want ID=HOST:PORT, got \"", peer, "\""));
  }
  uint64_t id = 0;
  const std::string wrong = WrongMemberId(parts.first);
  if (!wrong.empty() || !absl::SimpleAtoi(parts.first, &id)) {
    return absl::InvalidArgumentError(absl::StrCat(flag, " ", peer, ": ", wrong));
  }
  if (addresses.emplace(raft::ReplicaId{id}, parts.second).second) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(flag, ": duplicate replica ID ", id));
}

TlsMode ModeOf(const std::string& tls) {
  if (tls == "only") return TlsMode::kOnly;
  return tls == "both" ? TlsMode::kBoth : TlsMode::kOff;
}

}  // namespace

void ServeFlags::AddTo(CLI::App& command) {
  AddIdentity(command, *this);
  AddTls(command, *this);
  AddMonitoring(command, *this);
  AddTuning(command, *this);
}

absl::StatusOr<EmbeddedServiceOptions> ServeFlags::Parse() const {
  EmbeddedServiceOptions options = service;
  options.cluster = raft::ClusterId{cluster};
  options.id = raft::ReplicaId{id};
  options.tls.mode = ModeOf(tls);
  options.trusted_network = tls == "off";
  options.no_tenant_disk_forget = !tenant_disk_forget;
  options.scheduler_cache_bytes = scheduler_cache_mib * kMib;
  if (id == 0) return absl::InvalidArgumentError("--id is required");
  for (const std::string& peer : peers) {
    if (absl::Status added = AddAddress("--peer", peer, options.peers); !added.ok()) return added;
  }
  for (const std::string& address : raft_addresses) {
    if (address.empty()) continue;  // check-config prints an empty list as ""
    absl::Status added = AddAddress("--raft-address", address, options.raft_addresses);
    if (!added.ok()) return added;
  }
  if (!options.peers.contains(options.id)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--peer must list every replica, including this one (--id ", id, ")"));
  }
  if (options.data_directory.empty()) return absl::InvalidArgumentError("--data-dir is required");
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  return WithAddresses(std::move(options));
}

}  // namespace blixard::rpc
