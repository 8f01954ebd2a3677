"""A counter in memory that takes messages over HTTP, or with `relay` a node that forwards to it."""
import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import urlopen


class Counter(BaseHTTPRequestHandler):
    total = 0

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        Counter.total += request.get("delta", 0)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"value": Counter.total}).encode())


def relay():
    url = f"http://{os.environ['PEER_DB_HOST']}:{os.environ['PEER_DB_PORT']}"
    for message in map(json.loads, sys.stdin):
        request = message["body"]
        try:
            body = json.load(urlopen(url, json.dumps(request).encode()))
            body["type"] = request["type"] + "_ok"
        except OSError:
            body = {"type": "error", "code": 13}
        body["in_reply_to"] = request["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)


if sys.argv[1:]:
    relay()
else:
    HTTPServer(("", int(os.environ["PORT"])), Counter).serve_forever()
