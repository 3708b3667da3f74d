#include "rpc/daemon/option_rules.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/types/span.h"
#include "rpc/client/run_callback.h"
#include "rpc/daemon/process_log.h"
#include "rpc/net/host_port.h"
#include "rpc/net/listening.h"
#include "rpc/service/access_tokens.h"
#include "rpc/transport/peer_addresses.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::rpc {
namespace {

using Options = EmbeddedServiceOptions;

constexpr uint64_t kMinSnapshotBytesPerTick = uint64_t{64} << 10;  // one chunk of a snapshot
// A body and what stands around it.
constexpr size_t kLargestRequestBytes = scheduler::kMaxBodyBytes + (size_t{16} << 10);

constexpr std::array kNumericSettings = {
    NumericSetting{
        "client-calls", &Options::client_calls, 1, 1'000'000,
        "Maximum calls in flight per client; further calls are rejected with a retry delay"},
    NumericSetting{"client-calls-per-second", &Options::client_calls_per_second, 0, 100'000'000,
                   "Rate limit per client, in calls per second; 0 means no limit"},
    NumericSetting{"fence-timeout-s", &Options::fence_timeout_s, 1, 3600,
                   "Seconds after which the fence command is killed and counts as failed"},
    NumericSetting{"maintenance-timeout-s", &Options::maintenance_timeout_s, 1, 86'400,
                   "Seconds after which the maintenance command is killed, which pauses the "
                   "rolling maintenance"},
    NumericSetting{"max-connections", &Options::max_connections, 64, 1'000'000,
                   "Maximum client connections; each node agent needs one"},
    NumericSetting{"tick-ms", &Options::tick_ms, 1, 10'000, "Raft tick interval, in milliseconds"},
    NumericSetting{"heartbeat-ticks", &Options::heartbeat_ticks, 1, 1000,
                   "Heartbeat interval, in ticks"},
    NumericSetting{"election-ticks", &Options::election_ticks, 2, 1000,
                   "Election timeout, in ticks; must exceed --heartbeat-ticks"},
    NumericSetting{
        "lease-clock-error-ticks", &Options::lease_clock_error_ticks, 0, 1000,
        "Clock error bound for lease reads, in ticks. With 0, a quorum confirms every read. "
        "Otherwise the leader serves reads locally during its lease, which is linearizable "
        "only if every replica measures the election timeout with less than this error, "
        "including pauses. Use the same value on all replicas"},
    NumericSetting{"max-inflight-mib", &Options::max_inflight_mib, 1, 1024,
                   "Maximum unacknowledged log data per follower, in MiB"},
    NumericSetting{
        "snapshot-entries", &Options::snapshot_entries, 1, uint64_t{1} << 40,
        "Take a snapshot after this many log entries, unless --snapshot-log-mib is reached first"},
    NumericSetting{
        "snapshot-log-mib", &Options::snapshot_log_mib, 1, kMaxMib,
        "Take a snapshot after this many MiB of log, unless --snapshot-entries is reached first"},
    NumericSetting{
        "retained-log-mib", &Options::retained_log_mib, 0, kMaxMib,
        "Log kept in memory for slow followers after a snapshot, in MiB. A follower that lags "
        "further receives the snapshot"},
    NumericSetting{
        "snapshot-mib-per-s", &Options::snapshot_mib_per_s, 1, kMaxMib,
        "Rate limit for writing and sending snapshots, in MiB per second; protects log write "
        "latency"},
    NumericSetting{
        "disk-reserve-mib", &Options::disk_reserve_mib, 0, kMaxMib,
        "Minimum free disk space, in MiB. Below it, writes are rejected and reads continue"},
    NumericSetting{
        "slow-disk-s", &Options::slow_disk_s, 0, 86'400,
        "Transfer leadership after the leader's disk has been much slower than another voter's "
        "for this many seconds; 0 disables the transfer"},
    NumericSetting{"stall-timeout-s", &Options::stall_timeout_s, 1, 86'400,
                   "Seconds that a log write, plan, apply or controller step may take before the "
                   "replica reports itself unhealthy and stops leading. Planning one batch is "
                   "limited to a fifth of this"},
    NumericSetting{
        "hand-over-ms", &Options::hand_over_ms, 0, 600'000,
        "Time that a leader waits for a leadership transfer at shutdown, in milliseconds"},
    NumericSetting{"shutdown-delay-ms", &Options::shutdown_delay_ms, 0, 600'000,
                   "Time that a stopping replica keeps serving while it reports not ready, so that "
                   "load balancers can react, in milliseconds"},
};

// What concerns several settings at once.
absl::Status CheckTicks(const Options& options) {
  if (options.election_ticks <= options.heartbeat_ticks) {
    return absl::InvalidArgumentError(
        absl::StrCat("election-ticks: want above heartbeat-ticks = ", options.heartbeat_ticks,
                     ", got ", options.election_ticks));
  }
  // Ticks come at any moment of their period, on both sides: that is two more.
  if (options.lease_clock_error_ticks > 0 &&
      options.lease_clock_error_ticks + 3 > options.election_ticks) {
    return absl::InvalidArgumentError(absl::StrCat(
        "lease-clock-error-ticks: want 0, for no lease, or at most election-ticks - 3 with "
        "election-ticks = ",
        options.election_ticks, ", got ", options.lease_clock_error_ticks));
  }
  const uint64_t least =
      (kMinSnapshotBytesPerTick * 1000 + options.tick_ms * kMib - 1) / (options.tick_ms * kMib);
  if (options.snapshot_mib_per_s < least) {
    return absl::InvalidArgumentError(
        absl::StrCat("snapshot-mib-per-s: want at least ", least, " (one 64 KiB chunk per tick of ",
                     options.tick_ms, "ms), got ", options.snapshot_mib_per_s));
  }
  return absl::OkStatus();
}

absl::Status CheckChoice(const char* name, const std::string& value,
                         const std::vector<std::string>& choices) {
  if (value.empty() || std::ranges::contains(choices, value)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(name, ": want one of ", absl::StrJoin(choices, ", "), ", got \"", value, "\""));
}

absl::Status CheckHttp(const Options& options) {
  if (options.http.empty()) return absl::OkStatus();
  if (absl::Status valid = CheckHostPort("http", options.http); !valid.ok()) return valid;
  if (!AreOnePlace(options.http, options.listen)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "http: ", options.http, " uses the port of the gRPC service; choose another port"));
}

absl::Status CheckRaftAddresses(const Options& options) {
  if (absl::Status valid = CheckAddresses(options.raft_addresses); !valid.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("raft-address: ", valid.message()));
  }
  const std::string listen = options.raft_listen;
  if (listen.empty()) return absl::OkStatus();
  if (absl::Status valid = CheckHostPort("raft-listen", listen); !valid.ok()) return valid;
  if (!AreOnePlace(listen, options.listen) &&
      (options.http.empty() || !AreOnePlace(listen, options.http))) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "raft-listen: ", listen, " uses the port of the gRPC or HTTP service; choose another port"));
}

absl::Status CheckPlaintextListeners(const Options& options) {
  if (options.tls.mode != TlsMode::kOff || options.trusted_network) return absl::OkStatus();
  for (const std::string& address :
       {WhereToListen(options.listen, options.peers),
        WhereToListen(options.raft_listen, options.raft_addresses), options.http}) {
    if (address.empty() || IsOnLoopbackOnly(address)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "tls: required to listen on ", address,
        ", which does not resolve to loopback only; set it to \"only\", or to \"off\" "
        "(trusted_network, if embedded) to give full access to every client that can connect"));
  }
  return absl::OkStatus();
}

absl::Status CheckCallbacks(const Options& options) {
  for (size_t i = 0; i < options.scores.size(); ++i) {
    if (!options.scores[i])
      return absl::InvalidArgumentError(absl::StrCat("scores[", i, "] is null"));
  }
  if (options.fence && !options.fence_command.empty()) {
    return absl::InvalidArgumentError("fence and fence_command cannot both be set");
  }
  if (options.maintain && !options.maintenance_command.empty()) {
    return absl::InvalidArgumentError("maintain and maintenance_command cannot both be set");
  }
  return scheduler::ValidatePlugins(options.plugins);
}

// A port alone is one that only this machine reaches.
std::string WithHost(const std::string& address) {
  const bool is_port =
      !address.empty() && address.find_first_not_of("0123456789") == std::string::npos;
  return is_port ? "127.0.0.1:" + address : address;
}

// An invalid address stays as it is, for the error message.
void Normalize(std::string& address) {
  if (CheckHostPort("", address).ok()) address = UsualForm(address);
}

}  // namespace

absl::Span<const NumericSetting> NumericSettings() { return kNumericSettings; }

absl::Status CheckValues(const Options& options) {
  for (const NumericSetting& setting : kNumericSettings) {
    const uint64_t value = options.*setting.value;
    if (value >= setting.least && value <= setting.most) continue;
    return absl::InvalidArgumentError(absl::StrCat(setting.name, ": want ", setting.least, " to ",
                                                   setting.most, ", got ", value));
  }
  absl::Status status = CheckTicks(options);
  status.Update(CheckChoice("log-level", options.log_level, kLogLevels));
  status.Update(CheckChoice("log-format", options.log_format, kLogFormats));
  return status;
}

absl::Status EmbeddedServiceOptions::Validate() const {
  if (!peers.contains(id)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "peers must list every replica, including this one (id ", static_cast<uint64_t>(id), ")"));
  }
  if (data_directory.empty()) return absl::InvalidArgumentError("data_directory is required");
  if (absl::Status valid = CheckValues(*this); !valid.ok()) return valid;
  if (absl::Status valid = CheckAddresses(peers); !valid.ok()) return valid;
  const Options whole = WithAddresses(*this);
  if (absl::Status valid = CheckHostPort("listen", whole.listen); !valid.ok()) return valid;
  if (absl::Status valid = tls.Validate(); !valid.ok()) return valid;
  if (absl::Status valid = CheckHttp(whole); !valid.ok()) return valid;
  if (absl::Status valid = CheckRaftAddresses(whole); !valid.ok()) return valid;
  if (absl::Status valid = FenceOf(*this).Validate(); !valid.ok()) return valid;
  if (absl::Status valid = MaintenanceOf(*this).Validate("--maintenance-command"); !valid.ok())
    return valid;
  if (!tls.tokens.empty()) {
    if (absl::Status valid = AccessTokens::Open(tls.tokens).status(); !valid.ok()) return valid;
  }
  if (absl::Status valid = CheckCallbacks(*this); !valid.ok()) return valid;
  if (absl::Status valid = RaftConfigOf(*this).Validate(); !valid.ok()) return valid;
  return CheckPlaintextListeners(whole);
}

Options WithAddresses(Options options) {
  if (options.listen.empty()) options.listen = options.peers.at(options.id);
  const auto own = options.raft_addresses.find(options.id);
  if (options.raft_listen.empty() && own != options.raft_addresses.end())
    options.raft_listen = own->second;
  options.http = WithHost(options.http);
  for (std::string* address : {&options.listen, &options.raft_listen, &options.http})
    Normalize(*address);
  for (auto& [id, address] : options.peers) Normalize(address);
  for (auto& [id, address] : options.raft_addresses) Normalize(address);
  return options;
}

raft::ReplicaConfig RaftConfigOf(const Options& options) {
  raft::ReplicaConfig config = {
      .cluster = options.cluster,
      .id = options.id,
      .seed = std::random_device()(),
      .tick = absl::Milliseconds(options.tick_ms),
      .election_ticks = static_cast<uint32_t>(options.election_ticks),
      .heartbeat_ticks = static_cast<uint32_t>(options.heartbeat_ticks),
      .lease = {.enabled = options.lease_clock_error_ticks > 0,
                .clock_error_ticks = static_cast<uint32_t>(options.lease_clock_error_ticks)},
      .holds_level = options.hold_level,
      .max_request_bytes = kLargestRequestBytes,
      .max_batch_bytes = 2 * kLargestRequestBytes,
      .max_inflight_bytes = options.max_inflight_mib * kMib,
      .snapshot_entries = options.snapshot_entries,
      .snapshot_bytes = options.snapshot_log_mib * kMib,
      .max_retained_bytes = options.retained_log_mib * kMib,
      .snapshot_bytes_per_tick = options.snapshot_mib_per_s * kMib * options.tick_ms / 1000,
      .async_planning = true,
      .async_tasks = true,
      .stall_timeout = absl::Seconds(options.stall_timeout_s),
      .slow_disk_timeout =
          options.slow_disk_s == 0 ? absl::InfiniteDuration() : absl::Seconds(options.slow_disk_s),
      .tie_breaker = options.tie_breaker};
  config.max_append_bytes = std::max(config.max_append_bytes, config.max_batch_bytes);
  if (options.join) return config;  // it waits for a leader
  for (const auto& [id, address] : options.peers) config.voters.push_back(id);
  return config;
}

ClientLimit ClientLimitOf(const Options& options) {
  return {.calls = static_cast<uint32_t>(options.client_calls),
          .calls_per_second = static_cast<uint32_t>(options.client_calls_per_second)};
}

NodeCommand FenceOf(const Options& options) {
  NodeCommand fence = {.program = options.fence_command,
                       .timeout = absl::Seconds(options.fence_timeout_s)};
  if (!options.fence) return fence;
  fence.callback = [callback = options.fence](const std::string& node, uint64_t incarnation,
                                              const std::function<bool()>& is_cancelled) {
    absl::Status result;
    const absl::Status called =
        RunCallback("fence", [&] { result = callback({node, incarnation, is_cancelled}); });
    return called.ok() ? result : called;
  };
  return fence;
}

NodeCommand MaintenanceOf(const Options& options) {
  NodeCommand command = {.program = options.maintenance_command,
                         .timeout = absl::Seconds(options.maintenance_timeout_s),
                         .is_deferred = options.tie_breaker};
  if (!options.maintain) return command;
  command.callback = [callback = options.maintain](const std::string& node,
                                                   uint64_t /*incarnation*/,
                                                   const std::function<bool()>& is_cancelled) {
    absl::Status result;
    const absl::Status called =
        RunCallback("maintain", [&] { result = callback({node, is_cancelled}); });
    return called.ok() ? result : called;
  };
  return command;
}

}  // namespace blixard::rpc
