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
#include "examples/sqlite_kv/server.h"
#include "raft/core/types.h"
#include "rpc/transport/raft_server.h"

namespace blixard::sqlite_kv {
namespace {

constexpr const char* kFooter = R"(Requests, one per line of standard input:
  register                        ok CLIENT
  CLIENT SEQUENCE put KEY VALUE   ok; the line may have about 16 KiB
  CLIENT SEQUENCE increment KEY   ok NUMBER
  add ID ADDRESS                  ok, once the replica that was started with --join is a voter
  get KEY                         ok VALUE, or: not found. Linearizable
  leader                          ok ID, which is 0 during an election
Only the last two work on a follower. A client numbers its requests from 1. After "retry: ..." or
a crash, send the same line to the leader: it is applied only once. "error: ..." is final.

Examples:
  sqlite_kv --id 1 --directory kv1 --peers 127.0.0.1:7001 127.0.0.1:7002
  sqlite_kv --id 3 --directory kv3 --peers 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 --join

Exit codes: 0 at the end of the input; 1 if the replica cannot start or fails; 2 for bad arguments.)";

int Serve(rpc::RaftServerOptions options) {
  options.on_failure = [](const absl::Status& failure) {
    LOG(ERROR) << "the replica has stopped: " << failure;
    std::_Exit(1);
  };
  const auto server = Server::Start(options);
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
  rpc::RaftServerOptions options = {.config = DefaultConfig()};
  size_t id = 0;
  std::vector<std::string> peers;
  CLI::App app("One replica of a map that is stored in SQLite", "sqlite_kv");
  app.footer(kFooter);
  app.add_option("--id", id, "This replica's position in --peers, from 1")->required();
  app.add_option("--peers", peers, "HOST:PORT of every replica")->required();
  app.add_option("--directory", options.directory, "For the database and the log")->required();
  app.add_flag("--join", options.join, "Wait to be added to a running group");
  app.add_flag_callback(
      "--no-checkpoints", [&] { TurnOffCheckpoints(options.config); },
      "Copy the map for each snapshot, and rebuild it at each start");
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
  for (size_t i = 0; i < peers.size(); ++i) options.peers[raft::ReplicaId{i + 1}] = peers[i];
  return Serve(options);
}

}  // namespace
}  // namespace blixard::sqlite_kv

int main(int argc, char** argv) try {
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(argv[0]);
  return blixard::sqlite_kv::Run(argc, argv);
} catch (const std::exception& error) {
  std::cerr << "sqlite_kv: " << error.what() << "\n";
  return 1;
}
