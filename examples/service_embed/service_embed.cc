// A cluster daemon that embeds the placement service and prefers nodes labelled power=solar.
//
// Usage: service_embed DATA_DIRECTORY ID HOST:PORT...
// The addresses are those of replicas 1, 2 and so on. Runs until SIGINT or SIGTERM.
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <string>

#include "rpc/daemon/embedded_service.h"
#include "scheduler/core/fleet.h"
#include "scheduler/core/labels.h"

namespace {

namespace scheduler = blixard::scheduler;
using blixard::raft::ReplicaId;

float PreferSolar(const scheduler::Fleet& fleet, scheduler::NodeId node, const scheduler::VmSpec&) {
  const auto& profile = fleet.profiles().at(fleet.room(scheduler::Fleet::RowOf(node)).profile);
  const std::string* power = scheduler::FindLabel(profile.labels, "power");
  return power != nullptr && *power == "solar" ? 0 : 100;
}

// Runs on a thread of the service, so it leaves the shutdown to the main thread.
void OnFailure(const absl::Status& failure) {
  std::cerr << failure << "\n";
  kill(getpid(), SIGUSR1);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) {
    std::cerr << "Usage: service_embed DATA_DIRECTORY ID HOST:PORT...\n";
    return 2;
  }
  blixard::rpc::EmbeddedServiceOptions options = {
      .id = ReplicaId{std::strtoull(argv[2], nullptr, 10)},
      .data_directory = argv[1],
      .scores = {PreferSolar}};
  for (int i = 3; i < argc; ++i) options.peers[static_cast<ReplicaId>(i - 2)] = argv[i];

  // Blocked before the service starts, so that its threads inherit the mask.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM, SIGUSR1}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  const auto service = blixard::rpc::EmbeddedService::Start(options, OnFailure);
  if (!service.ok()) {
    std::cerr << service.status() << "\n";
    return 1;
  }
  int received = 0;
  sigwait(&signals, &received);
  return received == SIGUSR1 ? 1 : 0;
}
