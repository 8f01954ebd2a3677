"""Forwards each request to the server "asyncio"."""

import random
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        rest = urlopen("http://asyncio:8080/").read().decode()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"threads {random.random()} {self.client_address[0]} {rest}".encode())


ThreadingHTTPServer(("", 8080), Handler).serve_forever()
