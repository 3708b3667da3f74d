// Converts the requests that change pools, and lists pools.

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "rpc/operations/lifecycle_writes.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/service/specs.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc {
namespace {

// Bound how long a page holds the state's lock, and its size.
constexpr size_t kMaxMatchesPerPage = 50'000;
constexpr int kMaxPoolsPerPage = 128;

void AddPool(const scheduler::Fleet& fleet, const scheduler::PoolTable::Pool& pool,
             v1::Pool& message) {
  const scheduler::PoolSpec& spec = pool.spec;
  message.set_name(spec.name);
  message.set_version(scheduler::PoolVersion(spec));
  for (const scheduler::LabelExpression& each : spec.selector)
    ToMessage(each, message.add_selector());
  if (spec.capacity) message.set_capacity(*spec.capacity);
  if (const auto allocatable = AllocatableOf(spec)) message.set_allocatable(*allocatable);
  message.set_overcommit(spec.overcommit);
  message.set_default_storage(spec.is_default_storage);
  message.set_used(pool.used);
  message.set_claims(pool.claims);
  uint32_t nodes = 0;
  for (size_t row = 0; row < fleet.rows(); ++row)
    nodes += fleet.room(row).is_node() && fleet.attributes(row).MatchesAll(spec.selector);
  message.set_nodes(nodes);
}

}  // namespace

absl::Status Translate(const v1::SetPoolRequest& message, LifecycleWrite& write) {
  if (message.has_capacity() && message.unlimited())
    return absl::InvalidArgumentError("capacity and unlimited exclude each other");
  write.name = message.name();
  auto& change = *write.command.mutable_set_pool();
  if (message.has_capacity()) change.set_capacity(message.capacity());
  change.set_unlimited(message.unlimited());
  if (message.has_overcommit()) change.set_overcommit(message.overcommit());
  if (message.has_default_storage()) change.set_is_default_storage(message.default_storage());
  const scheduler::PoolSpec pool = {.name = message.name(),
                                    .selector = ToExpressions(message.selector().expressions())};
  absl::Status valid = scheduler::ValidatePool(pool);
  if (valid.ok() && message.has_selector()) scheduler::EncodePool(pool, *change.mutable_selector());
  valid.Update(scheduler::CheckSpecSize("selector", change.selector().size()));
  return valid;
}

absl::Status Translate(const v1::DeletePoolRequest& message, LifecycleWrite& write) {
  write.name = message.name();
  write.command.set_delete_pool(true);
  return absl::OkStatus();
}

absl::Status ReadState(const scheduler::ClusterState& state, const v1::ListPoolsRequest& request,
                       v1::ListPoolsResponse& response) {
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const scheduler::PoolTable& pools = fleet.pools();
  if (!request.name().empty()) {
    if (absl::Status valid = scheduler::ValidateName({.field = "name", .value = request.name()});
        !valid.ok())
      return valid;
    const scheduler::PoolId pool = pools.Find(request.name());
    if (pool == scheduler::kNoPool) return scheduler::PoolNotFoundError(request.name());
    AddPool(fleet, pools.at(pool), *response.add_pools());
    return absl::OkStatus();
  }
  const scheduler::Definitions& definitions = state.definitions();
  size_t matches = 0;
  for (auto next = definitions.upper_bound({scheduler::DefinitionKind::kPool, request.after()});
       next != definitions.end(); ++next) {
    if (matches >= kMaxMatchesPerPage || response.pools_size() == kMaxPoolsPerPage) {
      response.set_next_after(response.pools().rbegin()->name());
      break;
    }
    AddPool(fleet, pools.at(pools.Find(next->first.name)), *response.add_pools());
    matches += fleet.rows();
  }
  return absl::OkStatus();
}

}  // namespace blixard::rpc
