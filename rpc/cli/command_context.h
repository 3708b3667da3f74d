// What every sub-command of blixardctl shares: where the cluster is, how results are printed.
#ifndef BLIXARD_RPC_CLI_COMMAND_CONTEXT_H_
#define BLIXARD_RPC_CLI_COMMAND_CONTEXT_H_

#include <google/protobuf/message.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_join.h"
#include "rpc/client/placement_client.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

// Exit codes of blixardctl.
inline constexpr int kExitOk = 0;
inline constexpr int kExitRefused = 1;      // answered with "no", or a check failed
inline constexpr int kExitUsage = 2;        // wrong flags or input
inline constexpr int kExitUnavailable = 3;  // no answer: outcome unknown, or nothing was done

struct CommandContext {
  std::string name;  // of the context in effect; empty: none
  std::vector<std::string> endpoints;
  std::string cluster_name;     // set with the connection; see cluster()
  std::string tenant;           // of the selected context or else of the credentials, if any
  std::string output = "text";  // or json
  double timeout_s = 30;
  TlsFiles tls;
  int exit_code = kExitOk;
  mutable std::function<void()> epilogue;  // if set, runs once after all steps of the command
  mutable std::vector<v1::GetVmRequest> constrained_vms;  // see WatchForMisplacedVms

  // What the flags say, and the command has read, of the object that it is working on. Every write
  // without a precondition of its own gets this one.
  mutable v1::Precondition precondition;

  // Adds what was just read to `precondition`, which takes precedence.
  void Expect(v1::Precondition seen) const {
    seen.MergeFrom(precondition);
    precondition = std::move(seen);
  }

  // The context's name if the command uses its endpoints, and otherwise the endpoints in use.
  const std::string& cluster() const { return cluster_name; }

  bool json() const { return output == "json"; }
  absl::StatusOr<std::unique_ptr<PlacementClient>> Connect() const;

  // Makes one call. All calls of a command share a client, which is created on first use.
  template <class Request>
  absl::StatusOr<PlacementClient::ResponseTo<Request>> Ask(Request request) const {
    if (absl::Status ready = Prepare(request); !ready.ok()) return ready;
    return client_->Ask(std::move(request));
  }

  // Checks `request` as Ask does, and returns the shared client.
  absl::StatusOr<PlacementClient*> ClientFor(google::protobuf::Message& request) const {
    if (absl::Status ready = Prepare(request); !ready.ok()) return ready;
    return client_.get();
  }

  // Prints an error and sets the exit code that goes with it. If there was no answer, `advice` says
  // what to do about it.
  void Fail(const absl::Status& status, const char* advice = kLookAtTheCluster);

 private:
  // Rejects strings that protobuf cannot send, adds the precondition, and creates the client.
  absl::Status Prepare(google::protobuf::Message& request) const;

  mutable std::shared_ptr<PlacementClient> client_;

  static constexpr char kLookAtTheCluster[] =
      "check that the replicas in --endpoints are running: blixardctl cluster status";
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_COMMAND_CONTEXT_H_
