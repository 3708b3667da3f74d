// The generated API that most files under rpc/ include.
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
