#include "rpc/daemon/serve_flags.h"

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
  command.add_option("--id", flags.id, "This replica's id, above 0; required")
      ->check(WrongMemberId);
  command.add_option("--peer", flags.peers,
                     "ID=HOST:PORT of every replica, this one included; repeat the flag; required. "
                     "Addresses that the cluster's log holds count more");
  command.add_flag("--join", flags.join,
                   "For a replica that did not begin the cluster: with an empty directory it waits "
                   "until it is added (blixardctl cluster add); no harm later on");
  command.add_flag("--no-forwarding", flags.no_forwarding,
                   "Respond NotLeader instead of forwarding writes to the leader");
  command.add_option("--data-dir", flags.data_directory,
                     "Directory of this replica alone, made if missing; required");
  command.add_option("--listen", flags.listen,
                     "HOST:PORT to listen on, if not this replica's --peer");
  command
      .add_option("--cluster", flags.cluster, "Id of the cluster; replicas of another are refused")
      ->capture_default_str()
      ->check(WrongMemberId);
  command.add_flag("--reuse-port", flags.reuse_port,
                   "Share the port with a socket that the starter holds to reserve it");
}

void AddTls(CLI::App& command, ServeFlags& flags) {
  command
      .add_option(
          "--tls", flags.tls,
          "only: who connects needs a certificate. off: nobody does, and whoever reaches the "
          "port may do everything. both: either, while a cluster moves from one to the other")
      ->capture_default_str()
      ->check(CLI::IsMember({"off", "both", "only"}));
  command.add_option("--tls-ca", flags.tls_authority,
                     "PEM: authorities of the clients' and of the replicas' certificates");
  command.add_option("--tls-cert", flags.tls_certificate,
                     "PEM: this replica's certificate, for the names by which it is reached");
  command.add_option("--tls-key", flags.tls_key, "PEM: its key");
  command.add_option("--tls-peer-ca", flags.tls_peer_authority,
                     "PEM: the authority of the replicas' certificates alone; one of the clients' "
                     "makes no replica");
  command.add_option("--tokens", flags.tokens,
                     "File with tokens for clients without a certificate: a line for each with its "
                     "SHA-256, a role (viewer, operator or tenant:NAME) and a name");
  AddNumber(
      command, "--client-calls", flags.client_calls, 1, 1'000'000,
      "Calls of one client under way at once; the next is refused, and told when to try again");
  AddNumber(command, "--client-calls-per-second", flags.client_calls_per_second, 0, 100'000'000,
            "The same for calls a second; 0: any number");
  command.add_option("--audit-log", flags.audit_log,
                     "File for a line of JSON on each change: who, what, and how it ended");
}

void AddMonitoring(CLI::App& command, ServeFlags& flags) {
  command.add_option("--http", flags.http,
                     "HOST:PORT for /healthz, /readyz and Prometheus' /metrics; a port alone: for "
                     "programs of this machine. With --tls it speaks HTTPS");
  command.add_option("--log-level", flags.log_level, "The least that is logged")
      ->capture_default_str()
      ->check(CLI::IsMember(kLogLevels));
  command
      .add_option("--log-format", flags.log_format,
                  "json: an object a line, with time, level, source and message")
      ->capture_default_str()
      ->check(CLI::IsMember(kLogFormats));
}

void AddProtocol(CLI::App& command, ServeFlags& flags) {
  AddNumber(command, "--tick-ms", flags.tick_ms, 1, 10'000, "Milliseconds of a tick");
  AddNumber(command, "--heartbeat-ticks", flags.heartbeat_ticks, 1, 1000,
            "Ticks between a leader's heartbeats");
  AddNumber(command, "--election-ticks", flags.election_ticks, 2, 1000,
            "Ticks without a leader before a replica stands for election");
  AddNumber(command, "--lease-clock-error-ticks", flags.lease_clock_error_ticks, 0, 1000,
            "0: every read asks a majority. Above: the leader answers reads alone while its lease "
            "lasts, which is linearizable only if all replicas' clocks measure --election-ticks "
            "with less than so many ticks of error, pauses included; the same on all replicas");
  AddNumber(command, "--max-inflight-mib", flags.max_inflight_mib, 1, 1024,
            "MiB of the log on their way to one follower before the leader waits for it");
  command.add_flag("--hold-level", flags.hold_level,
                   "Keep log and snapshots as the version before wrote them, so that every replica "
                   "can go back to it. Without it the cluster takes up what is new as soon as all "
                   "replicas know it, for good; one that sets it holds all");
}

void AddDisk(CLI::App& command, ServeFlags& flags) {
  AddNumber(command, "--snapshot-entries", flags.snapshot_entries, 1, uint64_t{1} << 40,
            "Entries of the log after which a snapshot is taken...");
  AddNumber(command, "--snapshot-log-mib", flags.snapshot_log_mib, 1, kMaxMib,
            "...or MiB of it, whichever comes first");
  AddNumber(command, "--retained-log-mib", flags.retained_log_mib, 0, kMaxMib,
            "MiB of the log kept in memory behind a snapshot for slow followers; one that needs "
            "more is sent the snapshot");
  AddNumber(command, "--snapshot-mib-per-s", flags.snapshot_mib_per_s, 1, kMaxMib,
            "MiB of snapshots written and sent a second, so that the log's syncs do not wait");
  AddNumber(command, "--disk-reserve-mib", flags.disk_reserve_mib, 0, kMaxMib,
            "MiB that stay free on the disk: with less, changes are refused and reads go on");
  AddNumber(command, "--slow-disk-s", flags.slow_disk_s, 0, 86'400,
            "Seconds after which a leader hands over whose disk is far slower than another's; 0: "
            "never");
  AddNumber(command, "--stall-timeout-s", flags.stall_timeout_s, 1, 86'400,
            "Seconds that a log write, plan or apply may take before the replica reports itself "
            "unhealthy and stops leading. Planning one batch is limited to a fifth of this");
  AddNumber(command, "--hand-over-ms", flags.hand_over_ms, 0, 600'000,
            "Milliseconds that a stopping leader waits for another to take over");
}

absl::Status AddPeer(const std::string& peer, ReplicaServerOptions& options) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(peer, absl::MaxSplits('=', 1));
  if (parts.second.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--peer: want ID=HOST:PORT, got \"", peer, "\""));
  }
  uint64_t id = 0;
  const std::string wrong = WrongMemberId(parts.first);
  if (!wrong.empty() || !absl::SimpleAtoi(parts.first, &id)) {
    return absl::InvalidArgumentError(absl::StrCat("--peer ", peer, ": ", wrong));
  }
  if (options.peers.emplace(raft::ReplicaId{id}, parts.second).second) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("--peer: want each id once, got ", id, " twice"));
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
    return absl::InvalidArgumentError(absl::StrCat(
        "snapshot-mib-per-s: want at least ", least, ", a chunk of 64 KiB in every tick of ",
        flags.tick_ms, "ms, got ", flags.snapshot_mib_per_s));
  }
  return absl::OkStatus();
}

}  // namespace

void ServeFlags::AddTo(CLI::App& command) {
  AddIdentity(command, *this);
  AddTls(command, *this);
  AddMonitoring(command, *this);
  AddProtocol(command, *this);
  AddDisk(command, *this);
}

absl::StatusOr<ReplicaServerOptions> ServeFlags::Parse() const {
  ReplicaServerOptions options{
      .replica = {.cluster = raft::ClusterId{cluster},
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
                  .stall_timeout = absl::Seconds(stall_timeout_s)},
      .join = join,
      .data_directory = data_directory,
      .reuse_port = reuse_port,
      .tls = {.mode = ModeOf(tls),
              .files = {.authority = tls_authority, .certificate = tls_certificate, .key = tls_key},
              .peer_authority = tls_peer_authority,
              .tokens = tokens},
      .client_limit = {.calls = client_calls, .calls_per_second = client_calls_per_second},
      .forward_writes = !no_forwarding,
      .audit_log = audit_log,
      .http = WithHost(http),
      .disk_reserve_bytes = disk_reserve_mib * kMib,
      .slow_disk_patience = absl::Seconds(slow_disk_s),
      .hand_over_limit = absl::Milliseconds(hand_over_ms)};
  if (id == 0) return absl::InvalidArgumentError("--id: want an id above 0, got none");
  for (const std::string& peer : peers) {
    if (absl::Status added = AddPeer(peer, options); !added.ok()) return added;
  }
  const auto self = options.peers.find(options.replica.id);
  if (self == options.peers.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--peer: want one for every replica, --id ", id, " included"));
  }
  options.listen = listen.empty() ? self->second : listen;
  if (absl::Status valid = CheckTicks(*this); !valid.ok()) return valid;
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  options.listen = UsualForm(options.listen);
  options.http = UsualForm(options.http);
  for (auto& [peer, address] : options.peers) address = UsualForm(address);
  return options;
}

}  // namespace blixard::rpc
