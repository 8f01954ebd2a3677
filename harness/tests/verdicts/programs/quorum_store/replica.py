"""A correct replica with N=3, W=2 and R=2. Peers exchange base64, so no value is visible."""
import base64, http.client, json, os, queue, threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

NAME = os.environ["NAME"]
PEERS = [
    (os.environ[name], int(os.environ[name[:-4] + "PORT"]))
    for name in sorted(os.environ)
    if name.startswith("PEER_") and name.endswith("_HOST")
]
MISSING = [0, "", None]  # An entry is [counter, coordinator, value].
store, lock = {}, threading.RLock()


def merge(key, entry):
    with lock:
        store[key] = max(store.get(key, MISSING), entry)
        return store[key]


def call(peer, key, entry, responses):
    try:
        connection = http.client.HTTPConnection(*peer, timeout=0.9)
        connection.request("POST", "/merge", base64.b64encode(json.dumps([key, entry]).encode()))
        responses.put(json.loads(base64.b64decode(connection.getresponse().read())))
    except (OSError, ValueError, http.client.HTTPException):
        responses.put(None)


def exchange(key, entry):
    """Sends an entry to both peers. Returns the entry of the first one that responds."""
    responses = queue.Queue()
    for peer in PEERS:
        threading.Thread(target=call, args=(peer, key, entry, responses), daemon=True).start()
    for _ in PEERS:
        if theirs := responses.get():
            return theirs
    raise ConnectionError("no quorum")


def put(key, value):
    newest = exchange(key, MISSING)
    with lock:
        entry = [merge(key, newest)[0] + 1, NAME, value]
        merge(key, entry)
    exchange(key, entry)  # write quorum
    return 200, {}


def get(key):
    theirs = exchange(key, MISSING)  # read quorum
    entry = merge(key, theirs)
    if entry != theirs:
        exchange(key, entry)  # read repair
    return (200, {"value": entry[2]}) if entry[0] else (404, {})


class Handler(BaseHTTPRequestHandler):
    def handle_any(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        key = self.path.removeprefix("/kv/")
        if self.path == "/health":
            return self.respond(200, b"ok")
        if self.path == "/merge":
            entry = merge(*json.loads(base64.b64decode(body)))
            return self.respond(200, base64.b64encode(json.dumps(entry).encode()))
        try:
            status, result = put(key, body.decode()) if self.command == "PUT" else get(key)
        except ConnectionError as error:
            status, result = 503, {"error": str(error)}
        self.respond(status, json.dumps(result).encode())

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = handle_any
    log_message = lambda *_: None


ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
