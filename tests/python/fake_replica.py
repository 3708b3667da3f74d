"""A scripted gRPC server, for failures that real replicas do not produce on demand."""
import contextlib
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import grpc
from blixard import v1
from blixard._field_levels import OLDEST_CLUSTER_LEVEL


def fake_replica(**handlers):
    """Serves the named unary methods of Placement on loopback, and provides the address.

    By default, it reports the feature level that writes need.
    """
    handlers = {"GetFeatureLevel": Script(v1.GetFeatureLevelResponse(feature_level=OLDEST_CLUSTER_LEVEL))} | handlers
    methods = {name: grpc.unary_unary_rpc_method_handler(handler, getattr(v1, f"{name}Request").FromString,
                                                         lambda response: response.SerializeToString())
               for name, handler in handlers.items()}
    return _serve(grpc.method_handlers_generic_handler("blixard.v1.Placement", methods))


@contextlib.contextmanager
def _serve(handler: grpc.GenericRpcHandler) -> Iterator[str]:
    server = grpc.server(ThreadPoolExecutor(4), [handler], options=[("grpc.so_reuseport", 0)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        server.stop(None).wait()


@contextlib.contextmanager
def relay(address: str, after: Callable[[str], None] = lambda _: None, **responses: bytes) -> Iterator[str]:
    """Passes unary calls on to `address`, and runs `after` with each method's name before it responds.

    The methods named in `responses` get those serialized messages instead.
    """
    one_at_a_time = threading.Lock()  # or the retry of a call that timed out would overtake `after`

    class Handler(grpc.GenericRpcHandler):
        def service(self, call: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
            def forward(request: bytes, context: grpc.ServicerContext) -> bytes:
                name = call.method.rpartition("/")[2]
                if name in responses:
                    return responses[name]
                if name == "ListMembers":  # a retry would go to the real address
                    context.abort(grpc.StatusCode.UNIMPLEMENTED, "not relayed")
                try:
                    response = channel.unary_unary(call.method)(request, timeout=60)
                except grpc.RpcError as error:
                    context.set_trailing_metadata(error.trailing_metadata())
                    context.abort(error.code(), error.details())
                with one_at_a_time:
                    after(name)
                return response
            return grpc.unary_unary_rpc_method_handler(forward)

    with grpc.insecure_channel(address) as channel, _serve(Handler()) as relayed:
        yield relayed


def fail(code, *details):
    """Returns a handler that fails with the named status code and the given detail messages."""
    status = v1.ErrorStatus()
    for detail in details:
        package = "blixard.v1" if isinstance(detail, v1.NotLeader) else "google.rpc"
        status.details.add(type_url=f"type.googleapis.com/{package}.{detail.DESCRIPTOR.name}",
                           value=detail.SerializeToString())

    def handler(request, context):
        context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
        context.abort(grpc.StatusCode[code], "scripted failure")
    return handler


class Script:
    """A handler that records its requests and plays responses or handlers in order, repeating the last one."""

    def __init__(self, *steps):
        self.steps = steps
        self.requests = []

    def __call__(self, request, context):
        step = self.steps[min(len(self.requests), len(self.steps) - 1)]
        self.requests.append(request)
        return step(request, context) if callable(step) else step
