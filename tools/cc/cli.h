// The messages that the command-line programs use. They do not include gRPC's headers.
#include <google/protobuf/util/json_util.h>

#include <filesystem>

#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.pb.h"
