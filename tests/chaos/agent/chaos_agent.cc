// The node agent of a tools/chaos host: EmbeddedAgent on the hypervisor of lab/hypervisor.py.
//
// Usage: chaos-agent NODE ENDPOINTS HOST HOST_ID
// HOST stands for the hardware, and is the migration address.
// The working directory holds ca.pem, node.pem, node.key, hypervisor.sock and templates/.
#include <glog/logging.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "agent/embedded_agent.h"
#include "agent/reconcile/hypervisor.h"
#include "agent/template_directory.h"
#include "rpc/client/placement_client.h"

namespace blixard::agent {
namespace {

// Sends one line of words, and returns the words that follow "ok" in the response.
template <class... Words>
absl::StatusOr<std::istringstream> Call(const Words&... words) {
  const std::string request = (absl::StrCat(words, " ") + ...) + "\n";
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return absl::ErrnoToStatus(errno, "cannot create a socket");
  const absl::Cleanup close_socket = [fd] { close(fd); };
  const sockaddr_un address = {AF_UNIX, "hypervisor.sock"};
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
      send(fd, request.data(), request.size(), MSG_NOSIGNAL) < 0) {
    return absl::ErrnoToStatus(errno, "cannot reach the hypervisor");
  }
  std::string response;
  std::array<char, 1024> buffer = {};
  for (ssize_t size = 0; (size = read(fd, buffer.data(), buffer.size())) > 0;) {
    response.append(buffer.data(), static_cast<size_t>(size));
  }
  if (!absl::StartsWith(response, "ok")) return absl::UnavailableError(response);
  return std::istringstream(response.substr(2));
}

GuestState ParseState(const std::string& word) {
  const std::map<std::string, GuestState> states = {{"absent", GuestState::kAbsent},
                                                    {"stopped", GuestState::kStopped},
                                                    {"running", GuestState::kRunning},
                                                    {"sending", GuestState::kSending},
                                                    {"receiving", GuestState::kReceiving}};
  const auto found = states.find(word);
  CHECK(found != states.end()) << "unknown guest state " << word;
  return found->second;
}

class RemoteHypervisor final : public Hypervisor {
 public:
  absl::StatusOr<Host> ReadHost() const override {
    auto response = Call("read_host");
    if (!response.ok()) return response.status();
    Host host;
    *response >> host.vcpu_milli >> host.memory_mib;
    return host;
  }

  absl::StatusOr<ActiveGuests> ListActive() override {
    auto response = Call("list_active");
    if (!response.ok()) return response.status();
    ActiveGuests guests;
    for (uint64_t vm = 0; *response >> vm;) *response >> guests[VmId{vm}];
    return guests;
  }

  absl::StatusOr<Guest> Inspect(const Assignment& assignment) override {
    auto response = Call("inspect", Number(assignment.vm));
    if (!response.ok()) return response.status();
    Guest guest;
    std::string state;
    bool is_paused = false;
    *response >> state >> guest.start_generation >> is_paused >> guest.owner_id.emplace();
    guest.state = ParseState(state);
    if (is_paused) guest.status.pause = Pause::kIoError;
    return guest;
  }

  absl::Status Start(const Assignment& assignment) override {
    return Call("start", Number(assignment.vm), assignment.generation, assignment.name,
                assignment.template_name, assignment.owner_id)
        .status();
  }
  absl::Status Shutdown(VmId vm) override { return Call("shutdown", Number(vm)).status(); }
  absl::Status Kill(VmId vm) override { return Call("kill", Number(vm)).status(); }
  absl::Status Resume(VmId vm) override { return Call("resume", Number(vm)).status(); }
  absl::Status Remove(const Assignment& assignment) override {
    return Call("remove", Number(assignment.vm)).status();
  }

  absl::Status CheckReceive(const Assignment&) override { return Call("check_receive").status(); }
  absl::Status Send(const Assignment& assignment) override {
    return Call("send", Number(assignment.vm), assignment.peer_address).status();
  }
  absl::Status CancelSend(VmId vm) override { return Call("cancel_send", Number(vm)).status(); }
};

// The same routing and timeouts as blixard-agent.
rpc::ClientOptions MakeClientOptions(const std::string& endpoints) {
  rpc::ClientOptions options;
  options.endpoints = absl::StrSplit(endpoints, ',');
  options.tls.authority = "ca.pem";
  options.tls.certificate = "node.pem";
  options.tls.key = "node.key";
  options.retry_pause = absl::Milliseconds(200);
  options.routing = rpc::Routing::kAnyReplica;
  options.call_timeout = absl::Seconds(10);
  return options;
}

// Returns only if the agent cannot start.
absl::Status Serve(const std::vector<std::string>& arguments) {
  if (arguments.size() != 4) {
    return absl::InvalidArgumentError("usage: chaos-agent NODE ENDPOINTS HOST HOST_ID");
  }
  const auto client = rpc::PlacementClient::Create(MakeClientOptions(arguments[1]));
  if (!client.ok()) return client.status();
  RemoteHypervisor hypervisor;
  TemplateDirectory templates({.path = std::filesystem::absolute("templates"),
                               .timeout = absl::Minutes(5),
                               .fetch_user_data = [](VmId) { return std::string(); }});
  const auto agent =
      EmbeddedAgent::Start(**client, hypervisor,
                           {.node = arguments[0],
                            .migration_address = arguments[2],
                            .templates = &templates,
                            .stop_timeout = absl::Seconds(3),
                            .host_id = arguments[3],
                            .hardware_ids = {std::hash<std::string>()(arguments[2])}});
  if (!agent.ok()) return agent.status();
  while (true) pause();
}

}  // namespace
}  // namespace blixard::agent

int main(int argc, char** argv) {
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(argv[0]);
  const absl::Status error = blixard::agent::Serve({argv + 1, argv + argc});
  LOG(ERROR) << error.message();
  return 2;
}
