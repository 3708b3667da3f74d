// One replica. It reads requests from standard input, where your daemon would serve its API.
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "examples/sqlite_kv/restore.h"
#include "examples/sqlite_kv/server.h"
#include "examples/sqlite_kv/store.h"
#include "raft/core/types.h"
#include "rpc/transport/raft_server.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::sqlite_kv {
namespace {

constexpr const char* kFooter = R"(Requests, one per line of standard input:
  register                        ok CLIENT
  CLIENT SEQUENCE put KEY VALUE   ok; the line may have about 16 KiB
  CLIENT SEQUENCE increment KEY   ok NUMBER
  add ID ADDRESS                  ok, once the replica that was started with --join is a voter
  remove ID                       ok, once that replica is no member
  get KEY                         ok VALUE, or: not found. Linearizable
  backup FILE                     ok, once the new FILE has all writes that were acknowledged before
  leader                          ok ID, which is 0 during an election
Only the last three work on a follower. A client numbers its requests from 1. After "retry: ..." or
a crash, send the same line to the leader: it is applied only once. "error: ..." is final.

Examples:
  $0 --id 1 --directory kv1 --peers 127.0.0.1:7001 127.0.0.1:7002
  $0 --id 3 --directory kv3 --peers 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 --join
  $0 --id 1 --directory new1 --cluster 2 --restore monday.backup

Exit codes: 0 at the end of the input, or after a restore; 1 if the replica cannot start or fails,
or a restore fails; 2 for bad arguments.)";

int Restore(const std::string& backup, const rpc::RaftServerOptions& options) {
  const absl::Status restored = RestoreBackup(
      backup,
      {.cluster = options.config.cluster, .id = options.id, .directory = options.directory});
  if (!restored.ok()) {
    LOG(ERROR) << "cannot restore " << backup << ": " << restored;
    return absl::IsInvalidArgument(restored) ? 2 : 1;
  }
  std::cout << "restored; start this replica with --cluster " << options.config.cluster
            << " --join. Do not restore the others: start them empty with the same two flags, and "
               "add them\n";
  return 0;
}

int Serve(rpc::RaftServerOptions options, const rpc::TcpTransportOptions& transport) {
  options.on_failure = [](const absl::Status& failure) {
    LOG(ERROR) << "the replica has stopped: " << failure;
    std::_Exit(1);
  };
  const auto server = Server::Start(options, transport);
  if (!server.ok()) {
    LOG(ERROR) << "cannot start the replica: " << server.status();
    return absl::IsInvalidArgument(server.status()) ? 2 : 1;
  }
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << (*server)->Handle(line) << std::endl;
  }
  return 0;
}

int Run(int argc, char** argv) {
  rpc::RaftServerOptions options = {.config = DefaultConfig(),
                                    .disk = {.reserve_bytes = Store::kReserveBytes}};
  rpc::TcpTransportOptions transport;
  size_t id = 0;
  uint64_t cluster = 1;
  std::vector<std::string> peers;
  std::string backup;
  const std::string program = absl::StrCat(Store::kEngine, "_kv");
  CLI::App app("One replica of a map that is stored in a database", program);
  app.footer(absl::Substitute(kFooter, program));
  app.add_option("--id", id, "This replica's position in --peers, from 1")->required();
  app.add_option("--peers", peers, "HOST:PORT of every replica; required unless --restore");
  app.add_option("--directory", options.directory, "For the database and the log")->required();
  app.add_option("--cluster", cluster, "The group's ID, the same on every replica")
      ->capture_default_str()
      ->check(CLI::Range(int64_t{1}, INT64_MAX, "NUMBER"));
  app.add_flag("--join", options.join, "Never found a group: if empty, wait to be added to one");
  app.add_flag("--trusted-network", transport.trusted_network,
               "Listen beyond loopback without TLS. Only replicas may be able to reach the port");
  app.add_flag_callback(
      "--no-checkpoints", [&] { TurnOffCheckpoints(options.config); },
      "Copy the map for each snapshot, and rebuild it at each start");
  app.add_flag_callback(
      "--no-prefer-log", [&] { options.config.prefers_log = false; },
      "Keep no log on disk for a replica that is away, and send it a copy of the map instead");
  app.add_option("--restore", backup,
                 "Found a group from this backup, and exit. Needs a new --cluster")
      ->type_name("FILE")
      ->needs("--cluster")
      ->excludes("--no-checkpoints");
  const CLI::Range is_count(int64_t{0}, INT64_MAX, "NUMBER");
  app.add_option("--snapshot-entries", options.config.snapshot_entries,
                 "Most log entries between two snapshots")
      ->capture_default_str()
      ->check(is_count);
  app.add_option("--retained-bytes", options.config.max_retained_bytes,
                 "Log kept in memory for replicas that lag")
      ->capture_default_str()
      ->check(is_count);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  options.id = raft::ReplicaId{id};
  options.config.cluster = raft::ClusterId{cluster};
  if (app.count("--restore") > 0) return Restore(backup, options);
  if (peers.empty()) {
    app.exit(CLI::RequiredError("--peers"));
    return 2;
  }
  for (size_t i = 0; i < peers.size(); ++i) options.peers[raft::ReplicaId{i + 1}] = peers[i];
  return Serve(options, transport);
}

}  // namespace
}  // namespace blixard::sqlite_kv

int main(int argc, char** argv) try {
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(argv[0]);
  return blixard::sqlite_kv::Run(argc, argv);
} catch (const std::exception& error) {
  std::cerr << argv[0] << ": " << error.what() << "\n";
  return 1;
}
