"""Correct: the token is a version vector, and a replica waits until it has caught up with it."""

import http.client
import json
import os
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ADDRESS = os.environ["ADDRESS"]
VIEW = os.environ["VIEW"].split(",")
GOSSIP_S = 0.2
WAIT_S = 2

changed = threading.Condition()
clock = dict.fromkeys(VIEW, 0)
# Each entry is [timestamp, writer, value]. The highest one wins.
store = {}


def has_seen(token):
    return all(clock[replica] >= count for replica, count in (token or {}).items())


def put(key, request):
    clock[ADDRESS] += 1
    store[key] = [sum(clock.values()), ADDRESS, request["value"]]
    return 200, {"token": clock}


def get(key, request):
    token = clock
    if key not in store:
        return 404, {"token": token}
    return 200, {"value": store[key][2], "token": token}


def merge(_key, state):
    for key, entry in state["store"].items():
        store[key] = max(entry, store.get(key, entry))
    for replica, count in state["clock"].items():
        clock[replica] = max(count, clock[replica])
    changed.notify_all()
    return 200, {}


def gossip(peer):
    acknowledged = None
    while True:
        time.sleep(GOSSIP_S)
        with changed:
            state = json.dumps({"store": store, "clock": clock})
        if state == acknowledged:
            continue

        connection = http.client.HTTPConnection(peer, timeout=1)
        try:
            connection.request("POST", "/gossip", state)
            connection.getresponse().read()
            acknowledged = state
        except (OSError, http.client.HTTPException):
            pass  # The next round tries again.
        connection.close()


class Handler(BaseHTTPRequestHandler):
    def serve(self):
        operation = {"PUT": put, "GET": get, "POST": merge}[self.command]
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with changed:
            if changed.wait_for(lambda: has_seen(request.get("token")), WAIT_S):
                status, response = operation(self.path, request)
            else:
                status, response = 503, {}
            body = json.dumps(response).encode()

        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET = do_POST = serve


for peer in VIEW:
    if peer != ADDRESS:
        threading.Thread(target=gossip, args=[peer], daemon=True).start()
ThreadingHTTPServer(("", 8090), Handler).serve_forever()
