"""A counter over HTTP. The first replica stores the total, and the others forward to it.

With the argument `cached`, a replica answers reads from its last response if forwarding fails.
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import urlopen

total = 0


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        global total
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status = 200
        if os.environ["NAME"] == "a":
            total += json.loads(body)["delta"] if body else 0
        else:
            url = f"http://{os.environ['PEER_A_HOST']}:{os.environ['PEER_A_PORT']}{self.path}"
            try:
                total = json.load(urlopen(url, body or None, timeout=0.2))["total"]
            except OSError:
                status = 200 if "cached" in sys.argv and not body else 500
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps({"total": total}).encode())

    do_GET = do_POST = respond


HTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
