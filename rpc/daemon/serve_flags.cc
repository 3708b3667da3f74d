#include "rpc/daemon/serve_flags.h"

#include <map>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "rpc/client/member_id.h"
#include "rpc/daemon/process_log.h"
#include "rpc/net/host_port.h"

namespace blixard::rpc {
namespace {

constexpr uint64_t kMib = uint64_t{1} << 20;
constexpr uint64_t kMinSnapshotBytesPerTick = 64 * 1024;  // one chunk of a snapshot
constexpr uint64_t kMaxMib = uint64_t{1} << 20;           // a TiB

void AddNumber(CLI::App& command, const char* name, auto& value, uint64_t low, uint64_t high,
               const char* what) {
  command.add_option(name, value, what)->capture_default_str()->check(CLI::Range(low, high));
}

void AddIdentity(CLI::App& command, ServeFlags& flags) {
  command.add_option("--id", flags.id, "ID of this replica, 1 or higher. Required")
      ->check(WrongMemberId);
  command.add_option("--peer", flags.peers,
                     "Replica address, ID=HOST:PORT. Repeat for every replica, including this one. "
                     "Addresses stored in the cluster membership take precedence. Required");
  command.add_flag("--force-peer-addresses", flags.force_peer_addresses,
                   "Prefer --peer to the addresses stored in the cluster membership, after a "
                   "majority of the replicas has moved. Loses no data. Remove it once blixardctl "
                   "cluster add has stored the new addresses");
  command.add_flag("--join", flags.join,
                   "Join an existing cluster instead of bootstrapping: with an empty data "
                   "directory, wait for blixardctl cluster add. Safe to leave set afterwards");
  command.add_flag("--no-forwarding", flags.no_forwarding,
                   "Respond NotLeader instead of forwarding writes to the leader");
  command.add_option("--data-dir", flags.data_directory,
                     "Data directory, exclusive to this replica; created if missing. Required");
  command.add_option("--listen", flags.listen,
                     "Listen address, HOST:PORT. Default: this replica's --peer address");
  command.add_option(
      "--raft-address", flags.raft_addresses,
      "Separate address of a replica for Raft traffic, ID=HOST:PORT. Repeat for every "
      "replica that has one, including this one. Default: its --peer address");
  command.add_option("--raft-listen", flags.raft_listen,
                     "Listen address for Raft traffic, HOST:PORT. Default: this replica's "
                     "--raft-address, if it has one");
  command
      .add_option("--cluster", flags.cluster, "Cluster ID; peers with a different ID are rejected")
      ->capture_default_str()
      ->check(WrongMemberId);
  command.add_flag("--reuse-port", flags.reuse_port,
                   "Set SO_REUSEPORT, to bind a port that the parent process has reserved");
}

void AddTls(CLI::App& command, ServeFlags& flags) {
  command
      .add_option("--tls", flags.tls,
                  "TLS mode. only: require TLS and authentication. off: plaintext, with full "
                  "access for every client. both: accept either, during a migration")
      ->capture_default_str()
      ->check(CLI::IsMember({"off", "both", "only"}));
  command.add_option("--tls-ca", flags.tls_authority,
                     "CA bundle (PEM) for verifying client and replica certificates");
  command.add_option(
      "--tls-cert", flags.tls_certificate,
      "Certificate (PEM) of this replica, valid for every name that it is reached by");
  command.add_option("--tls-key", flags.tls_key, "Private key (PEM) for --tls-cert");
  command.add_option("--tls-peer-ca", flags.tls_peer_authority,
                     "CA certificate (PEM) for verifying peers. Use a different CA for clients, so "
                     "that they cannot pose as replicas");
  command.add_option("--tls-crl", flags.tls_crl,
                     "Certificate revocation lists (PEM) of any of the CAs. Reloaded when changed; "
                     "also applies to open connections. Default: none");
  command.add_option("--tokens", flags.tokens,
                     "Bearer token file. Each line has the SHA-256 of a token, a role (viewer, "
                     "operator, tenant:NAME or node:NAME) and a client name");
  AddNumber(command, "--client-calls", flags.client_calls, 1, 1'000'000,
            "Maximum calls in flight per client; further calls are rejected with a retry delay");
  AddNumber(command, "--client-calls-per-second", flags.client_calls_per_second, 0, 100'000'000,
            "Rate limit per client, in calls per second; 0 means no limit");
  command.add_option("--audit-log", flags.audit_log,
                     "Audit log file: one JSON line per write, with caller, request and result. "
                     "Default: disabled");
}

void AddNodeAgents(CLI::App& command, ServeFlags& flags) {
  command.add_option("--fence-command", flags.fence_command,
                     "Absolute path of a program that powers off a silent node. The leader runs it "
                     "without a shell as PROGRAM NODE INCARNATION, and fences the node if it exits "
                     "with 0. Default: only operators fence");
  AddNumber(command, "--fence-timeout-s", flags.fence_timeout_s, 1, 3600,
            "Seconds after which the fence command is killed and counts as failed");
  AddNumber(command, "--max-connections", flags.max_connections, 64, 1'000'000,
            "Maximum client connections; each node agent needs one");
}

void AddMonitoring(CLI::App& command, ServeFlags& flags) {
  command.add_option(
      "--http", flags.http,
      "Address for the dashboard, /healthz, /readyz and Prometheus /metrics: "
      "HOST:PORT, or PORT for loopback only. Uses HTTPS if TLS is enabled. Default: disabled");
  command.add_option("--log-level", flags.log_level, "Minimum severity to log")
      ->capture_default_str()
      ->check(CLI::IsMember(kLogLevels));
  command
      .add_option(
          "--log-format", flags.log_format,
          "Log format; json writes one object per line with time, level, source and message")
      ->capture_default_str()
      ->check(CLI::IsMember(kLogFormats));
}

void AddProtocol(CLI::App& command, ServeFlags& flags) {
  AddNumber(command, "--tick-ms", flags.tick_ms, 1, 10'000, "Raft tick interval, in milliseconds");
  AddNumber(command, "--heartbeat-ticks", flags.heartbeat_ticks, 1, 1000,
            "Heartbeat interval, in ticks");
  AddNumber(command, "--election-ticks", flags.election_ticks, 2, 1000,
            "Election timeout, in ticks; must exceed --heartbeat-ticks");
  AddNumber(command, "--lease-clock-error-ticks", flags.lease_clock_error_ticks, 0, 1000,
            "Clock error bound for lease reads, in ticks. With 0, a quorum confirms every read. "
            "Otherwise the leader serves reads locally during its lease, which is linearizable "
            "only if every replica measures the election timeout with less than this error, "
            "including pauses. Use the same value on all replicas");
  AddNumber(command, "--max-inflight-mib", flags.max_inflight_mib, 1, 1024,
            "Maximum unacknowledged log data per follower, in MiB");
  command.add_flag("--hold-level", flags.hold_level,
                   "Hold the cluster at its current feature level, so that replicas can be rolled "
                   "back to the previous version. Setting it on one replica is enough. Default: "
                   "finalize the upgrade, irreversibly, once all replicas support the new level");
}

void AddDisk(CLI::App& command, ServeFlags& flags) {
  AddNumber(
      command, "--snapshot-entries", flags.snapshot_entries, 1, uint64_t{1} << 40,
      "Take a snapshot after this many log entries, unless --snapshot-log-mib is reached first");
  AddNumber(
      command, "--snapshot-log-mib", flags.snapshot_log_mib, 1, kMaxMib,
      "Take a snapshot after this many MiB of log, unless --snapshot-entries is reached first");
  AddNumber(command, "--retained-log-mib", flags.retained_log_mib, 0, kMaxMib,
            "Log kept in memory for slow followers after a snapshot, in MiB. A follower that lags "
            "further receives the snapshot");
  AddNumber(command, "--snapshot-mib-per-s", flags.snapshot_mib_per_s, 1, kMaxMib,
            "Rate limit for writing and sending snapshots, in MiB per second; protects log write "
            "latency");
  AddNumber(command, "--disk-reserve-mib", flags.disk_reserve_mib, 0, kMaxMib,
            "Minimum free disk space, in MiB. Below it, writes are rejected and reads continue");
  AddNumber(command, "--scheduler-cache-mib", flags.scheduler_cache_mib, 1, kMaxMib,
            "Memory budget of the scheduler's indexes and caches, in MiB");
  AddNumber(command, "--slow-disk-s", flags.slow_disk_s, 0, 86'400,
            "Transfer leadership after the leader's disk has been much slower than another voter's "
            "for this many seconds; 0 disables the transfer");
  AddNumber(command, "--stall-timeout-s", flags.stall_timeout_s, 1, 86'400,
            "Seconds that a log write, plan or apply may take before the replica reports itself "
            "unhealthy and stops leading. Planning one batch is limited to a fifth of this");
  AddNumber(command, "--hand-over-ms", flags.hand_over_ms, 0, 600'000,
            "Time that a leader waits for a leadership transfer at shutdown, in milliseconds");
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

// A port alone is one that only this machine reaches.
std::string WithHost(const std::string& address) {
  const bool is_port =
      !address.empty() && address.find_first_not_of("0123456789") == std::string::npos;
  return is_port ? "127.0.0.1:" + address : address;
}

TlsMode ModeOf(const std::string& tls) {
  if (tls == "only") return TlsMode::kOnly;
  return tls == "both" ? TlsMode::kBoth : TlsMode::kOff;
}

// What concerns several flags at once, in their words.
absl::Status CheckTicks(const ServeFlags& flags) {
  if (flags.election_ticks <= flags.heartbeat_ticks) {
    return absl::InvalidArgumentError(
        absl::StrCat("election-ticks: want above heartbeat-ticks = ", flags.heartbeat_ticks,
                     ", got ", flags.election_ticks));
  }
  // Ticks come at any moment of their period, on both sides: that is two more.
  if (flags.lease_clock_error_ticks > 0 &&
      flags.lease_clock_error_ticks + 3 > flags.election_ticks) {
    return absl::InvalidArgumentError(absl::StrCat(
        "lease-clock-error-ticks: want 0, for no lease, or at most election-ticks - 3 with "
        "election-ticks = ",
        flags.election_ticks, ", got ", flags.lease_clock_error_ticks));
  }
  const uint64_t least =
      (kMinSnapshotBytesPerTick * 1000 + flags.tick_ms * kMib - 1) / (flags.tick_ms * kMib);
  if (flags.snapshot_mib_per_s < least) {
    return absl::InvalidArgumentError(absl::StrCat("snapshot-mib-per-s: want at least ", least,
                                                   " (one 64 KiB chunk per tick of ", flags.tick_ms,
                                                   "ms), got ", flags.snapshot_mib_per_s));
  }
  return absl::OkStatus();
}

}  // namespace

void ServeFlags::AddTo(CLI::App& command) {
  AddIdentity(command, *this);
  AddTls(command, *this);
  AddNodeAgents(command, *this);
  AddMonitoring(command, *this);
  AddProtocol(command, *this);
  AddDisk(command, *this);
}

absl::StatusOr<ReplicaServerOptions> ServeFlags::Parse() const {
  // Initializing this inside `options` causes a false maybe-uninitialized warning in g++ 14.
  const raft::ReplicaConfig replica = {
      .cluster = raft::ClusterId{cluster},
      .id = raft::ReplicaId{id},
      .tick = absl::Milliseconds(tick_ms),
      .election_ticks = election_ticks,
      .heartbeat_ticks = heartbeat_ticks,
      .lease = {.enabled = lease_clock_error_ticks > 0,
                .clock_error_ticks = lease_clock_error_ticks},
      .holds_level = hold_level,
      .max_inflight_bytes = max_inflight_mib * kMib,
      .snapshot_entries = snapshot_entries,
      .snapshot_bytes = snapshot_log_mib * kMib,
      .max_retained_bytes = retained_log_mib * kMib,
      .snapshot_bytes_per_tick = snapshot_mib_per_s * kMib * tick_ms / 1000,
      .stall_timeout = absl::Seconds(stall_timeout_s)};
  ReplicaServerOptions options{
      .replica = replica,
      .join = join,
      .force_peer_addresses = force_peer_addresses,
      .data_directory = data_directory,
      .reuse_port = reuse_port,
      .tls = {.mode = ModeOf(tls),
              .files = {.authority = tls_authority,
                        .certificate = tls_certificate,
                        .key = tls_key,
                        .crl = tls_crl},
              .peer_authority = tls_peer_authority,
              .tokens = tokens},
      .client_limit = {.calls = client_calls, .calls_per_second = client_calls_per_second},
      .forward_writes = !no_forwarding,
      .audit_log = audit_log,
      .http = WithHost(http),
      .disk_reserve_bytes = disk_reserve_mib * kMib,
      .slow_disk_patience = absl::Seconds(slow_disk_s),
      .hand_over_limit = absl::Milliseconds(hand_over_ms),
      .scheduler_cache_bytes = scheduler_cache_mib * kMib,
      .fence = {.program = fence_command, .timeout = absl::Seconds(fence_timeout_s)},
      .max_connections = max_connections,
      .raft_listen = raft_listen};
  if (id == 0) return absl::InvalidArgumentError("--id is required");
  for (const std::string& peer : peers) {
    if (absl::Status added = AddAddress("--peer", peer, options.peers); !added.ok()) return added;
  }
  for (const std::string& address : raft_addresses) {
    if (address.empty()) continue;  // check-config prints an empty list as ""
    absl::Status added = AddAddress("--raft-address", address, options.raft_addresses);
    if (!added.ok()) return added;
  }
  const auto self = options.peers.find(options.replica.id);
  if (self == options.peers.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--peer must list every replica, including this one (--id ", id, ")"));
  }
  options.listen = listen.empty() ? self->second : listen;
  if (absl::Status valid = CheckTicks(*this); !valid.ok()) return valid;
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  options.listen = UsualForm(options.listen);
  options.http = UsualForm(options.http);
  for (auto& [peer, address] : options.peers) address = UsualForm(address);
  options.raft_listen = UsualForm(options.raft_listen);
  for (auto& [peer, address] : options.raft_addresses) address = UsualForm(address);
  return options;
}

}  // namespace blixard::rpc
