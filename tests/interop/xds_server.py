"""A small xDS server on gRPC's C core: it sends limits, state of the world, and remembers what nodes say."""

import concurrent.futures
import contextlib
import queue
import threading

import grpc
from harness.grpc import field, varint
from rls_messages import DiscoveryRequest

config_type = "type.googleapis.com/ratelimit.config.ratelimit.v3.RateLimitConfig"
YEAR = 6


def descriptor(key, value="", *below, limit=None, unit=YEAR, shadow=False, quota=False):
    policy = b"" if limit is None else field(3, b"\x08" + varint(unit) + b"\x10" + varint(limit))
    return field(1, key) + field(2, value) + policy + b"".join(field(4, each) for each in below) + b"\x28\1" * shadow + b"\x38\1" * quota


def response(version, domains):
    configs = (field(1, name) + field(2, name) + b"".join(field(3, each) for each in top) for name, top in domains.items())
    resources = b"".join(field(2, field(1, config_type) + field(2, config)) for config in configs)
    return field(1, version) + resources + field(4, config_type) + field(5, "nonce-" + version)


# gRPC 1.51 can abort while it stops its threads after its last object. This channel never connects, and keeps them running.
_keeps_grpc_running = grpc.insecure_channel("127.0.0.1:1")


class XdsServer:
    def __init__(self, address, identity=None, authority=None):
        self.requests, self.headers, self._streams, self._current = [], {}, [], None
        self._lock = threading.Lock()  # without it, a stream that opens during a send can get the message twice
        self._server = grpc.server(concurrent.futures.ThreadPoolExecutor(16), [grpc.method_handlers_generic_handler(
            "envoy.service.discovery.v3.AggregatedDiscoveryService",
            {"StreamAggregatedResources": grpc.stream_stream_rpc_method_handler(self._stream, DiscoveryRequest.FromString)})])
        if identity is None:
            self._server.add_insecure_port(address)
        else:
            pair = (identity[1].read_bytes(), identity[0].read_bytes())
            self._server.add_secure_port(address, grpc.ssl_server_credentials([pair], authority.read_bytes(), require_client_auth=True))
        self._server.start()

    def publish(self, version, **domains):
        self.send(response(version, domains))

    def send(self, message):
        with self._lock:
            self._current = message
            for stream in self._streams:
                stream.put(message)

    def answers(self, version):
        return [each for each in self.requests if each.response_nonce == "nonce-" + version]

    def stop(self):
        self._server.stop(None).wait()

    def _stream(self, requests, context):
        def listen():
            with contextlib.suppress(grpc.RpcError):
                for request in requests:
                    self.requests.append(request)
            outgoing.put(None)

        self.headers = dict(context.invocation_metadata())
        self.requests.append(next(requests))
        outgoing = queue.Queue()
        with self._lock:
            self._streams.append(outgoing)
            if self._current is not None:
                outgoing.put(self._current)
        threading.Thread(target=listen, daemon=True).start()
        yield from iter(outgoing.get, None)
