// Answers the reads of the Operations service that need no planning.
#ifndef BLIXARD_RPC_OPERATIONS_OPERATION_READS_H_
#define BLIXARD_RPC_OPERATIONS_OPERATION_READS_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "rpc/client/operations_methods.h"
#include "rpc/proto/operations.pb.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

// The caller sets applied_index.
#define BLIXARD_DECLARE_READ(name, ...)                                                          \
  absl::Status ReadState(const scheduler::ClusterState& state, const v1::name##Request& request, \
                         v1::name##Response& response);
BLIXARD_OPERATION_READS(BLIXARD_DECLARE_READ)
#undef BLIXARD_DECLARE_READ

v1::Event DescribeEvent(const scheduler::stored::Record& record);

// `now` is log time.
v1::Operation DescribeOperation(uint64_t id, const scheduler::stored::Operation& operation,
                                uint64_t now);

// The start, stop or migration that is in progress for a VM's record, if any.
std::optional<v1::Step> FindStep(const scheduler::ClusterState& state,
                                 const scheduler::stored::Record& record);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_OPERATION_READS_H_
