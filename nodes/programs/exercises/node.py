"""A small node library: message handlers, requests to other nodes, and timers.

`--bug NAME` enables one of the bugs listed in the workload file. Without it, the program is correct.
"""
import json
import sys
import threading
import time

bug = sys.argv[-1] if len(sys.argv) > 1 else None
id = None           # this node's name
all = []            # the names of all nodes
others = []         # the names of the other nodes
settings = {}       # the whole body of init

RETRY_S = 0.2

lock = threading.RLock()
handlers = {}
pending = {}
unanswered = {}
next_id = 0


def on(handler):
    """Registers a function as the handler for the message type of the same name."""
    handlers[handler.__name__] = handler
    return handler


def send(dest, **body):
    with lock:
        print(json.dumps({"src": id, "dest": dest, "body": body}), flush=True)


def reply(message, **body):
    request = message["body"]
    send(message["src"], **{"type": request["type"] + "_ok", **body, "in_reply_to": request["msg_id"]})


def ask(dest, then, once=False, **body):
    """Sends a request, retries it unless `once` is set, and calls `then` with the response."""
    global next_id
    with lock:
        next_id += 1
        number = next_id
        pending[number] = then

    send(dest, msg_id=number, **body)
    if not once:
        unanswered[number] = time.monotonic(), dest, body


def ask_again():
    for number, (asked_s, dest, body) in unanswered.items():
        if time.monotonic() - asked_s > RETRY_S:
            send(dest, msg_id=number, **body)


def every(seconds, action):
    """Calls a function periodically."""
    def repeat():
        while True:
            time.sleep(seconds)
            with lock:
                action()
    threading.Thread(target=repeat, daemon=True).start()


def run(start=None):
    """Handles messages until stdin is closed. Calls `start` after init."""
    global id, all, others, settings
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        with lock:
            if body["type"] == "init":
                id, all, settings = body["node_id"], body["node_ids"], body
                others = [name for name in all if name != id]
                reply(message)
                every(RETRY_S, ask_again)
                if bug == "uses-service":
                    send("lin-kv", type="read", key="state", msg_id=0)
                if start:
                    start()
            elif "in_reply_to" in body:
                unanswered.pop(body["in_reply_to"], None)
                then = pending.pop(body["in_reply_to"], None)
                if then:
                    then(message)
            else:
                handlers[body["type"]](message)
