// One door to all readers: the VMs of a trace file in a format the caller names.
#ifndef BLIXARD_RPC_REPLAY_TRACES_READ_TRACE_H_
#define BLIXARD_RPC_REPLAY_TRACES_READ_TRACE_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/replay/traces/trace.h"

namespace blixard::rpc::traces {

// Reads the VMs of `path`; the nodes stay empty (uniform_nodes.h and node_file.h make them).
// `format` is "azure-packing", "openb" or "huawei-topology"; the header of each has its columns and
// units. Errors: kInvalidArgument with the valid names for another format; kNotFound with the path
// when there is no such file; kInvalidArgument "FILE:LINE: field: want ..., got ..." for the first
// line that is wrong.
absl::StatusOr<Trace> ReadTrace(absl::string_view format, const std::string& path);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_REPLAY_TRACES_READ_TRACE_H_
