#!/usr/bin/env python3
"""A server for {{workload}}. So far, it handles no request."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def handle(method: str, path: str, body: bytes) -> tuple[int, object]:
    """Returns the status and the JSON of the response. Each request has its own thread."""
    # Add an `if` here for each {{workload}} request:
    # {{rpcs}}
    return 501, {"error": f"this node does not know {method} {path} ({len(body)} bytes)"}


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, response = handle(self.command, self.path, body)
        content = json.dumps(response).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = respond


class Server(ThreadingHTTPServer):
    request_queue_size = 128  # many clients connect at once


if __name__ == "__main__":
    Server(("", int(os.environ["PORT"])), Handler).serve_forever()
