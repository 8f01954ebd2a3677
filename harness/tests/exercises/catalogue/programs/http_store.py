"""quorum-kv-http: n0 stores all data, and other nodes proxy to it. Bug: own (each node has an independent store)."""
import http.client, http.server, json, os, sys, urllib.parse

data = {}


class Handler(http.server.BaseHTTPRequestHandler):
    def handle_any(self):
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if "PEER_N0_PORT" in os.environ and "own" not in sys.argv:
            to = http.client.HTTPConnection("127.0.0.1", int(os.environ["PEER_N0_PORT"]), timeout=1)
            to.request(self.command, self.path, body)
            answer = to.getresponse()
            return self.say(answer.status, answer.read())
        key = urllib.parse.unquote(self.path.removeprefix("/kv/"))
        if self.command == "PUT":
            data[key] = json.loads(body)["value"]
        self.say(200 if key in data else 404, json.dumps({"value": data.get(key)}).encode())

    def say(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = handle_any
    log_message = lambda *_: None


http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
