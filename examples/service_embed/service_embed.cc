// A cluster daemon with everything in its own process: a replica of the placement service, a filter
// and a score, fencing, and a node agent over a hypervisor whose guests are child processes.
//
// Usage: service_embed DIRECTORY ID HOST:PORT...
// The addresses are those of daemons 1, 2 and so on. All share DIRECTORY, which stands in for
// shared storage. SIGTERM drains the daemon's node, host-ID, and then exits.
#include <fcntl.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "agent/embedded_agent.h"
#include "rpc/client/operations_client.h"
#include "rpc/daemon/embedded_service.h"
#include "scheduler/core/plugin.h"

namespace {

namespace agent = blixard::agent;
namespace rpc = blixard::rpc;
namespace v1 = blixard::v1;
using blixard::raft::ReplicaId;
using blixard::scheduler::PluginNode;
using blixard::scheduler::PluginRequest;

// The tenant acme may use only nodes that are labelled licence=acme.
bool IsLicensed(const PluginRequest& request, const PluginNode& node) {
  return request.tenant != "acme" || node.FindLabel("licence") == "acme";
}

float PreferSolar(const PluginRequest&, const PluginNode& node) {
  return node.FindLabel("power") == "solar" ? 0 : 100;
}

// A guest is a `cat` that reads from a pipe, so it ends when the pipe is closed or the daemon dies.
// To migrate, the source ends it and leaves a file, from which the target starts it again.
class ProcessHypervisor final : public agent::Hypervisor {
 public:
  explicit ProcessHypervisor(std::string node) : node_(std::move(node)) {}

  absl::StatusOr<agent::Host> ReadHost() const override {
    return agent::Host{.vcpu_milli = 16'000, .memory_mib = 65'536};
  }

  absl::StatusOr<agent::ActiveGuests> ListActive() override {
    const std::lock_guard lock(mutex_);
    std::erase_if(guests_, [](const auto& guest) {
      const bool has_ended = waitpid(guest.second.id, nullptr, WNOHANG) != 0;
      if (has_ended) close(guest.second.input);
      return has_ended;
    });
    agent::ActiveGuests active;
    for (const auto& [vm, process] : guests_) active[vm] = process.id;
    return active;
  }

  absl::StatusOr<agent::Guest> Inspect(const agent::Assignment& guest) override {
    if (guest.is_migrating && unlink(TransferFile(guest.vm, node_).c_str()) == 0) {
      if (absl::Status started = Start(guest); !started.ok()) return started;
    }
    const bool runs = ListActive()->contains(guest.vm);
    return agent::Guest{.state = runs ? agent::GuestState::kRunning : agent::GuestState::kStopped};
  }

  absl::Status Start(const agent::Assignment& guest) override {
    int pipe[2];
    if (pipe2(pipe, O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "pipe");
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, pipe[0], STDIN_FILENO);
    std::string title = "guest " + guest.name;
    char* const arguments[] = {title.data(), nullptr};
    pid_t id = 0;
    const int error = posix_spawnp(&id, "cat", &actions, nullptr, arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    close(pipe[0]);
    const std::lock_guard lock(mutex_);
    if (error == 0) guests_[guest.vm] = {.id = id, .input = pipe[1]};
    if (error != 0) close(pipe[1]);
    return absl::ErrnoToStatus(error, "starting the guest");
  }

  absl::Status Shutdown(agent::VmId vm) override {
    const std::lock_guard lock(mutex_);
    if (guests_.contains(vm)) close(std::exchange(guests_[vm].input, -1));
    return absl::OkStatus();
  }

  absl::Status Kill(agent::VmId vm) override {
    const std::lock_guard lock(mutex_);
    if (const auto guest = guests_.extract(vm)) {
      kill(guest.mapped().id, SIGKILL);
      waitpid(guest.mapped().id, nullptr, 0);
      close(guest.mapped().input);
    }
    return absl::OkStatus();
  }

  absl::Status CheckReceive(const agent::Assignment& guest) override {
    unlink(TransferFile(guest.vm, node_).c_str());  // of an earlier attempt
    return absl::OkStatus();
  }

  absl::Status Send(const agent::Assignment& guest) override {
    if (absl::Status killed = Kill(guest.vm); !killed.ok()) return killed;
    const std::ofstream file(TransferFile(guest.vm, guest.peer_address));
    return file ? absl::OkStatus() : absl::ErrnoToStatus(errno, "writing the guest's state");
  }

 private:
  struct Process {
    pid_t id = 0;
    int input = -1;
  };

  static std::string TransferFile(agent::VmId vm, const std::string& node) {
    return node + ".vm-" + std::to_string(agent::Number(vm));
  }

  const std::string node_;
  std::mutex mutex_;
  std::map<agent::VmId, Process> guests_;
};

// A daemon holds its node's lock, and its guests inherit it. Returns a descriptor, or -1.
int LockNode(const std::string& node, int flags) {
  const int file = open((node + ".lock").c_str(), O_RDONLY | flags, 0600);
  if (file < 0 || flock(file, LOCK_EX | LOCK_NB) == 0) return file;
  close(file);
  return -1;
}

// A free lock proves that no guest of the node runs. Real hosts would be powered off here.
absl::Status Fence(const rpc::FenceRequest& request) {
  const int lock = LockNode(request.node, O_CLOEXEC);
  if (lock < 0) return absl::UnavailableError("its daemon or one of its guests may still run");
  close(lock);
  return absl::OkStatus();
}

absl::Status Drain(rpc::PlacementClient& client, const std::string& node) {
  rpc::OperationsClient operations(client);
  v1::DrainNodeRequest drain;
  drain.set_name(node);
  const auto started = operations.Ask(drain);
  if (!started.ok()) return started.status();
  v1::Operation operation = started->operation();
  const absl::Time deadline = absl::Now() + absl::Minutes(1);
  while (operation.state() == v1::Operation::RUNNING && absl::Now() < deadline) {
    absl::SleepFor(absl::Milliseconds(100));
    v1::GetOperationRequest get;
    get.set_id(operation.id());
    if (const auto got = operations.Ask(get); got.ok()) operation = got->operation();
  }
  if (operation.state() == v1::Operation::SUCCEEDED) return absl::OkStatus();
  return absl::AbortedError("the drain did not finish: " + operation.reason());
}

absl::Status Serve(const std::string& node, rpc::EmbeddedServiceOptions options) {
  if (LockNode(node, O_CREAT) < 0) return absl::UnavailableError("cannot lock " + node);
  options.plugins = {
      {.name = "licence",
       .filter = IsLicensed,
       .cache_key =
           [](const PluginRequest& request) { return request.tenant == "acme" ? "acme" : ""; }},
      {.name = "solar", .score = PreferSolar, .cache_key = [](const PluginRequest&) {
         return "";
       }}};
  options.fence = Fence;
  options.on_leadership = [](rpc::EmbeddedService&, const rpc::Leadership& leadership) {
    std::cout << (leadership.is_self ? "leading" : "following") << std::endl;
  };

  // Blocked before any thread starts, so that all inherit the mask.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM, SIGUSR1}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  const auto service = rpc::EmbeddedService::Start(options, [](const absl::Status& failure) {
    std::cerr << failure << "\n";
    kill(getpid(), SIGUSR1);  // a thread of the service cannot destroy it
  });
  if (!service.ok()) return service.status();
  const auto client = (*service)->NewClient();
  ProcessHypervisor hypervisor(node);
  const auto node_agent =
      agent::EmbeddedAgent::Start(*client, hypervisor, {.node = node, .migration_address = node});
  if (!node_agent.ok()) return node_agent.status();

  int received = 0;
  sigwait(&signals, &received);
  return received == SIGUSR1 ? absl::InternalError("the replica has failed") : Drain(*client, node);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4 || chdir(argv[1]) != 0) {
    std::cerr << "Usage: service_embed DIRECTORY ID HOST:PORT...\n";
    return 2;
  }
  const std::string node = std::string("host-") + argv[2];
  rpc::EmbeddedServiceOptions options = {.id = ReplicaId{std::strtoull(argv[2], nullptr, 10)},
                                         .data_directory = node};
  for (int i = 3; i < argc; ++i) options.peers[static_cast<ReplicaId>(i - 2)] = argv[i];
  const absl::Status status = Serve(node, options);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
