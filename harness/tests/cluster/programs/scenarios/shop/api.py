"""A correct order service. It ships every order 200 ms after it accepted it."""
import json, os, threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import urlopen

unshipped = []


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/init":
            urlopen(f"http://{os.environ['PEER_N0_HOST']}:8000/").read()
        if self.path == "/order":
            unshipped.append(1)
            threading.Timer(0.2, unshipped.pop).start()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"unshipped": len(unshipped)}).encode())


HTTPServer(("", 8000), Handler).serve_forever()
