#include "bench/raft/checkpoints/process.h"

#include <glog/logging.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "bench/cpu_time.h"
#include "bench/raft/checkpoints/loaded_server.h"
#include "examples/sqlite_kv/server.h"

namespace blixard::bench {
namespace {

namespace fs = std::filesystem;

std::string FreeAddress() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  CHECK(listener >= 0) << "cannot open a socket";
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  PCHECK(bind(listener, reinterpret_cast<sockaddr*>(&address), size) == 0);
  PCHECK(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  close(listener);
  return absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
}

}  // namespace

raft::ReplicaConfig ConfigOf(bool checkpoints) {
  raft::ReplicaConfig config = sqlite_kv::DefaultConfig();
  if (!checkpoints) sqlite_kv::TurnOffCheckpoints(config);
  return config;
}

Process::Process(const Side& side, int id, const Process* leader)
    : side_(side),
      address_(FreeAddress()),
      process_(Command(id, leader), side.directory.string() + ".log") {
  while (leader == nullptr && Ask("get nothing") != "not found") Pause();
}

std::string Process::Ask(const std::string& line) {
  const std::optional<std::string> response = process_.Ask(line + "\n");
  CHECK(response.has_value()) << "the replica has ended; see " << side_.directory << ".log";
  return *response;
}

Process::Progress Process::AskProgress() {
  Progress progress;
  std::istringstream(Ask("progress")) >> progress.applied >> progress.snapshot >> progress.copies;
  return progress;
}

void Process::Pause() { absl::SleepFor(absl::Milliseconds(20)); }

double Process::CpuSeconds() const { return CpuSecondsOfProcess(process_.pid()); }

std::vector<std::string> Process::Command(int id, const Process* leader) const {
  return {fs::read_symlink("/proc/self/exe"),
          "serve",
          side_.directory,
          side_.checkpoints ? "1" : "0",
          absl::StrCat(side_.interval_mib),
          absl::StrCat(id),
          address_,
          leader == nullptr ? address_ : leader->address(),
          side_.keeps_log ? "1" : "0"};
}

double Process::ReadCounter(const char* file, const std::string& name) const {
  std::ifstream words(absl::StrCat("/proc/", process_.pid(), "/", file));
  for (std::string word; words >> word && word != name;) {
  }
  double value = 0;
  CHECK(words >> value) << name;
  return value;
}

// Names start with the index, and so sort by it.
fs::path NewestSnapshot(const Side& side) {
  fs::path newest;
  for (const fs::path& file : fs::directory_iterator(side.directory / "raft/snapshots")) {
    if (file.extension() == ".snapshot") newest = std::max(newest, file);
  }
  return newest;
}

int Serve(const std::vector<std::string>& arguments) {
  rpc::RaftServerOptions options = {.id = raft::ReplicaId{std::stoull(arguments.at(3))},
                                    .directory = arguments.at(0),
                                    .config = ConfigOf(arguments.at(1) == "1")};
  options.config.snapshot_bytes = std::stoull(arguments.at(2)) << 20;
  if (arguments.at(6) == "0") {
    options.config.max_catch_up_bytes = 0;
    options.config.max_retained_bytes = 64 << 20;
  }
  options.peers = {{options.id, arguments.at(4)}, {raft::ReplicaId{1}, arguments.at(5)}};
  options.join = options.peers.size() > 1;
  RunLoadedServer(options);
  return 0;
}

}  // namespace blixard::bench
