// The client of the services Operations and Nodes (rpc/proto/operations.proto).
#ifndef BLIXARD_RPC_CLIENT_OPERATIONS_CLIENT_H_
#define BLIXARD_RPC_CLIENT_OPERATIONS_CLIENT_H_

#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/operations_methods.h"
#include "rpc/client/placement_client.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace internal {

class Canceller;

template <class Request>
struct OperationsMethod;
#define BLIXARD_METHOD(service, name, response, plans)                 \
  template <>                                                          \
  struct OperationsMethod<v1::name##Request> {                         \
    using Response = v1::response;                                     \
    static constexpr char kPath[] = "/blixard.v1." #service "/" #name; \
    static constexpr bool kPlans = plans;                              \
  };
#define BLIXARD_WRITE(name, ...) BLIXARD_METHOD(Operations, name, OperationResponse, false)
#define BLIXARD_READ(name, ...) BLIXARD_METHOD(Operations, name, name##Response, false)
#define BLIXARD_PLAN(name, ...) BLIXARD_METHOD(Operations, name, name##Response, true)
BLIXARD_OPERATION_WRITES(BLIXARD_WRITE)
BLIXARD_OPERATION_READS(BLIXARD_READ)
BLIXARD_LOAD_READS(BLIXARD_READ)
BLIXARD_OPERATION_PLANS(BLIXARD_PLAN)
BLIXARD_METHOD(Operations, ReportLoad, ReportLoadResponse, false)
BLIXARD_METHOD(Nodes, ReportGuestLoad, ReportLoadResponse, false)
BLIXARD_METHOD(Nodes, RegisterHost, RegisterHostResponse, false)
BLIXARD_METHOD(Nodes, JoinNode, JoinNodeResponse, false)
BLIXARD_METHOD(Nodes, Heartbeat, HeartbeatResponse, false)
BLIXARD_METHOD(Nodes, ListAssignments, ListAssignmentsResponse, false)
BLIXARD_METHOD(Nodes, ReportGuests, ReportGuestsResponse, false)
BLIXARD_METHOD(Nodes, GetUserData, GetUserDataResponse, false)
#undef BLIXARD_PLAN
#undef BLIXARD_READ
#undef BLIXARD_WRITE
#undef BLIXARD_METHOD

}  // namespace internal

// Uses the connections, credentials, failover and idempotent retries of a PlacementClient, and
// returns the same errors. Cheap to construct. Thread-safe; calls do not wait for each other.
class OperationsClient {
 public:
  // `client` must outlive this object.
  explicit OperationsClient(PlacementClient& client);
  ~OperationsClient();

  template <class Request>
  using ResponseTo = typename internal::OperationsMethod<Request>::Response;

  // Calls the method that takes `request` and waits for the result. Fills in the request ID. A long
  // poll extends the client's timeouts by its wait_seconds, and a plan or dry run by a minute.
  template <class Request>
  absl::StatusOr<ResponseTo<Request>> Ask(Request request) {
    using Method = internal::OperationsMethod<Request>;
    bool plans = Method::kPlans;
    if constexpr (requires { request.dry_run(); }) plans = request.dry_run();
    absl::Duration extra_time = absl::Minutes(plans ? 1 : 0);
    if constexpr (requires { request.known_version(); })
      extra_time = absl::Seconds(request.wait_seconds());
    v1::RequestId* id = nullptr;
    if constexpr (requires { request.request_id(); })
      id = plans ? nullptr : request.mutable_request_id();
    ResponseTo<Request> response;
    // An agent must reach the cluster at any level, or its host would be fenced.
    constexpr bool kIsOfAgent = std::string_view(Method::kPath).starts_with("/blixard.v1.Nodes/");
    const uint32_t level = kIsOfAgent ? LevelOfFields(request) : LevelOfRequest(request);
    const absl::Status status = Invoke(Method::kPath, request, id, extra_time, level, response);
    if (!status.ok()) return status;
    return response;
  }

  // Waits until the cluster has the feature level that a write needs, and fails as a write would.
  // Call it before reads that writes will depend on, since an older cluster omits fields.
  absl::Status AwaitFeatureLevel();

  // Ends this object's current and future calls with kCancelled, e.g. to stop a thread that polls.
  // A cancelled write may still take effect.
  void Cancel();

 private:
  absl::Status Invoke(const char* path, const google::protobuf::Message& request, v1::RequestId* id,
                      absl::Duration extra_time, uint32_t level,
                      google::protobuf::Message& response);

  PlacementClient& client_;
  const std::unique_ptr<internal::Canceller> canceller_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_OPERATIONS_CLIENT_H_
