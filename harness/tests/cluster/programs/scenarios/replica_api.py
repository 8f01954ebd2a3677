"""Checks the HTTP API of three quorum replicas, on the fault schedule in replicas.rs."""
import json
import os
import time
from http.client import HTTPConnection


def call(peer, method, path, body=None):
    """Returns the status of a response, and its value or else its version."""
    connection = HTTPConnection(os.environ[f"PEER_PEER{peer}_HOST"], os.environ[f"PEER_PEER{peer}_PORT"])
    connection.request(method, path, body)
    response = connection.getresponse()
    fields = json.load(response) if response.status == 200 else {}
    return response.status, fields.get("value", fields.get("version"))


def expect(actual, expected):
    assert actual == expected, f"expected {expected}, got {actual}"


ESCAPED = '"x" <\n'
expect(call(1, "GET", "/kv/x"), (404, None))
expect(call(0, "GET", "/kv/old"), (200, "kept"))
expect(call(0, "PUT", "/kv/old", "next"), (200, "8-peer0"))
expect(call(0, "PUT", "/internal/x", "no entry"), (400, None))
expect(call(2, "PUT", "/kv/a%2Fb%20c", ESCAPED), (200, "1-peer2"))
for writer in range(3):
    expect(call(writer, "PUT", "/kv/x", f"v{writer}"), (200, f"{writer + 1}-peer{writer}"))
    for reader in range(3):
        expect(call(reader, "GET", "/kv/x"), (200, f"v{writer}"))

time.sleep(8)  # All replicas restart.
for reader in range(3):
    expect(call(reader, "GET", "/kv/a%2Fb%20c"), (200, ESCAPED))

time.sleep(3)  # peer0 loses its quorum.
expect(call(0, "GET", "/kv/x"), (503, None))
expect(call(0, "PUT", "/kv/x", "alone"), (503, None))
expect(call(1, "GET", "/kv/x"), (200, "v2"))
