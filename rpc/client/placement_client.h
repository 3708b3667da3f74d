// The client of the placement service: finds the leader, follows it and the cluster's membership,
// and repeats what was not answered under the same request id, so that each call is executed
// once.
#ifndef BLIXARD_RPC_CLIENT_PLACEMENT_CLIENT_H_
#define BLIXARD_RPC_CLIENT_PLACEMENT_CLIENT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "rpc/client/placement_methods.h"
#include "rpc/net/tls.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/placement.pb.h"

// Each has a Request and a Response of its name.
#define BLIXARD_UNARY_PLACEMENT_CALLS(of) \
  BLIXARD_UNARY_WRITES(of)                \
  BLIXARD_STATE_READS(of) BLIXARD_WHAT_IF_QUERIES(of)

namespace blixard::rpc {

namespace internal {

class LocalClient;
class RemoteClient;
struct UntypedCall;

// Which response a request has.
template <class Request>
struct Call;
#define BLIXARD_PLACEMENT_CALL(name)     \
  template <>                            \
  struct Call<v1::name##Request> {       \
    using Response = v1::name##Response; \
  };
BLIXARD_UNARY_PLACEMENT_CALLS(BLIXARD_PLACEMENT_CALL)
BLIXARD_PLACEMENT_CALL(PlaceVms)
#undef BLIXARD_PLACEMENT_CALL

}  // namespace internal

enum class Routing : uint8_t {
  kLeader,
  // For node agents. Each client prefers a random member, which forwards its writes, and moves only
  // if that member fails it. It then pauses for up to ten times `retry_pause`. It also starts with
  // an expired certificate.
  kAnyReplica,
};

struct ClientOptions {
  std::vector<std::string> endpoints{};  // host:port of some replicas, better all
  absl::Duration attempt_timeout = absl::Seconds(3);
  absl::Duration call_timeout =
      absl::Seconds(30);  // over all attempts; for a change 1 hour at most
  absl::Duration retry_pause = absl::Milliseconds(20);
  TlsFiles tls = {};
  Routing routing = Routing::kLeader;
};

struct ClientCounters {
  uint64_t attempts = 0;
  uint64_t retries = 0;    // attempts that were not a call's first
  uint64_t redirects = 0;  // answers that named another leader
};

// Thread-safe. Errors are those of placement.proto; what a retry can mend has been retried until
// call_timeout, then kDeadlineExceeded says that the outcome is unknown, or that nothing was done:
// every attempt was refused, or found nobody to talk to.
//
// A write is sent only to a cluster of feature level 9 or above, and a field only to a cluster that
// knows it. The error names the level, or says to upgrade the replicas.
//
// Methods with a callback return at once. A client's callbacks run on a thread of its own, one at a
// time and in the order in which the calls ended, and never inside the call that started them. A
// callback may block or make a blocking call, which delays only this client's later callbacks. An
// exception is logged.
class PlacementClient {
 public:
  // kInvalidArgument: no endpoint, or one that is not host:port, or as of TlsFiles. Does not wait
  // for a connection.
  static absl::StatusOr<std::unique_ptr<PlacementClient>> Create(const ClientOptions& options);

  // Cancels the watches, and waits for them, the open calls and their callbacks. A callback or a
  // watch may destroy its client. The callbacks queued behind such a callback run after it, and
  // must not use the client.
  ~PlacementClient();

  template <class Response>
  using Callback = std::function<void(const absl::StatusOr<Response>&)>;
  template <class Request>
  using ResponseTo = typename internal::Call<Request>::Response;

  // Any call of the service, by its request: CreateVmRequest and so on; of PlaceVms one batch. The
  // request ids of changes are filled in here, with what the cluster need not remember any more.
  // Reads show what is newest unless the request asks for CONSISTENCY_STALE; they are asked of the
  // replica that was last taken for the leader, and any other that answers will do.
  template <class Request>
  void Ask(Request request, Callback<ResponseTo<Request>> done);
  // The same, waiting for the answer.
  template <class Request>
  absl::StatusOr<ResponseTo<Request>> Ask(Request request);

  // The same by name.
  void RegisterNode(v1::RegisterNodeRequest request, Callback<v1::RegisterNodeResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  void RemoveNode(v1::RemoveNodeRequest request, Callback<v1::RemoveNodeResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  void CreateVm(v1::CreateVmRequest&& request, Callback<v1::CreateVmResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  void CreateVm(const v1::CreateVmRequest& request, Callback<v1::CreateVmResponse> done) {
    AskWithoutCopy(request, std::move(done));
  }
  void DeleteVm(v1::DeleteVmRequest&& request, Callback<v1::DeleteVmResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  void DeleteVm(const v1::DeleteVmRequest& request, Callback<v1::DeleteVmResponse> done) {
    AskWithoutCopy(request, std::move(done));
  }
  void GetVm(v1::GetVmRequest request, Callback<v1::GetVmResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  void ListVms(v1::ListVmsRequest request, Callback<v1::ListVmsResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  void ListNodes(v1::ListNodesRequest request, Callback<v1::ListNodesResponse> done) {
    Ask(std::move(request), std::move(done));
  }
  absl::StatusOr<v1::RegisterNodeResponse> RegisterNode(v1::RegisterNodeRequest request) {
    return Ask(std::move(request));
  }
  absl::StatusOr<v1::RemoveNodeResponse> RemoveNode(v1::RemoveNodeRequest request) {
    return Ask(std::move(request));
  }
  absl::StatusOr<v1::CreateVmResponse> CreateVm(v1::CreateVmRequest request) {
    return Ask(std::move(request));
  }
  absl::StatusOr<v1::DeleteVmResponse> DeleteVm(v1::DeleteVmRequest request) {
    return Ask(std::move(request));
  }
  absl::StatusOr<v1::GetVmResponse> GetVm(v1::GetVmRequest request) {
    return Ask(std::move(request));
  }
  absl::StatusOr<v1::ListVmsResponse> ListVms(v1::ListVmsRequest request) {
    return Ask(std::move(request));
  }
  absl::StatusOr<v1::ListNodesResponse> ListNodes(v1::ListNodesRequest request) {
    return Ask(std::move(request));
  }

  // Calls `visit` with every response that advances applied_index until it returns false, and goes
  // on at another replica when one ends. Errors: kOutOfRange when the replica that was asked has
  // forgotten what comes next; kUnavailable when none answers for call_timeout; kCancelled
  // when the client is destroyed.
  absl::Status Watch(v1::WatchRequest request,
                     const std::function<bool(const v1::WatchResponse&)>& visit);
  // The same, but also returns kCancelled as soon as `stop` is requested.
  absl::Status WatchUntil(const std::stop_token& stop, v1::WatchRequest request,
                          const std::function<bool(const v1::WatchResponse&)>& visit);

  ClientCounters counters() const;

 private:
  friend class OperationsClient;
  friend class internal::LocalClient;
  absl::Status Invoke(const internal::UntypedCall& call);
  void OnCancel();
  template <class Request>
  void AskWithoutCopy(const Request& request, Callback<ResponseTo<Request>> done);

  explicit PlacementClient(std::unique_ptr<internal::RemoteClient> remote);
  // Exactly one is set. A watch shares it, because `visit` may destroy the client.
  std::shared_ptr<internal::RemoteClient> remote_;
  std::shared_ptr<internal::LocalClient> local_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_PLACEMENT_CLIENT_H_
