// The generated headers of the API that most of its users include.
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/membership.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
