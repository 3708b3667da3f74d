"""Places a VM using only the generated stubs. See docs/calling.md.

Usage: place_vm.py HOST:PORT[,HOST:PORT...]
"""
import random
import sys
import time

import grpc
from rpc.proto import placement_pb2 as pb
from rpc.proto.placement_pb2_grpc import PlacementStub

RETRYABLE = (
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.RESOURCE_EXHAUSTED,
)

# Any replica accepts the write, and the request ID makes retries idempotent.
vm = pb.CreateVmRequest(
    name="from-python",
    resources=pb.Resources(vcpu_milli=2000, memory_mib=4096),
    request_id=pb.RequestId(client_id=random.randrange(1, 2**64), sequence=1),
)
for endpoint in sys.argv[1].split(",") * 5:
    try:
        with grpc.insecure_channel(endpoint) as channel:
            response = PlacementStub(channel).CreateVm(vm, timeout=3)
        break
    except grpc.RpcError as error:
        if error.code() not in RETRYABLE:
            sys.exit(error.details())
        time.sleep(0.5)
else:
    sys.exit("the cluster is unavailable; the VM may or may not exist")

if response.HasField("placement"):
    print(vm.name, "is on node", response.placement.node_id)
else:
    print(response)
