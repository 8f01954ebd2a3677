#!/usr/bin/env python3
"""Solves Gossip Glomers 1 to 5c, or proxies to a service. Usage: node.py WORKLOAD, or node.py proxy SERVICE.

A handler can be a generator, which yields (address, request) and is resumed with the response.
"""

import json
import os
import select
import sys
import time

TICK_S = 0.1
me, nodes, waiting, sent, out = None, [], {}, 0, []


def send(dest, body):
    out.append(json.dumps({"src": me, "dest": dest, "body": body}))


def resume(task, request, reply=None):
    global sent
    try:
        dest, body = task.send(reply)
    except StopIteration as done:
        if request:
            body = {"type": request["body"]["type"] + "_ok", **(done.value or {})}
            send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})
    else:
        sent += 1
        waiting[sent] = task, request
        send(dest, {**body, "msg_id": sent})


def update(service, key, change):
    """Replaces the value of a key by compare-and-set, and returns the old one."""
    while True:
        old = (yield service, {"type": "read", "key": key}).get("value")
        cas = {"type": "cas", "key": key, "from": old, "to": change(old), "create_if_not_exists": True}
        if (yield service, cas)["type"] == "cas_ok":
            return old


class Node:
    def init(self, body):
        global me, nodes
        me, nodes = body["node_id"], body["node_ids"]

    def handle(self, src, body):
        self.src = src
        result = getattr(self, body["type"])(body)
        return (yield from result) if hasattr(result, "send") else result

    def echo(self, body):
        return {"echo": body["echo"]}

    def generate(self, body):
        return {"id": [me, self.src, body["msg_id"]]}


class Broadcast(Node):
    """Uses a star topology centered on the first node, and retransmits unacknowledged messages."""

    def __init__(self):
        self.seen, self.owed = set(), {}

    def topology(self, _):
        self.owed = {peer: {} for peer in (nodes[1:] if me == nodes[0] else nodes[:1])}

    def broadcast(self, body):
        self.gossip({"messages": [body["message"]]})

    def gossip(self, body):
        new = set(body["messages"]) - self.seen
        self.seen |= new
        for peer, owed in self.owed.items():
            owed.update(dict.fromkeys(new if peer != self.src else (), 0))

    def read(self, _):
        return {"messages": list(self.seen)}

    def tick(self, now):
        for peer, owed in self.owed.items():
            due = [message for message, at in owed.items() if at <= now]
            owed.update(dict.fromkeys(due, now + 0.5))
            if due:
                resume(self.tell(peer, due), None)

    def tell(self, peer, messages):
        yield peer, {"type": "gossip", "messages": messages}
        for message in messages:
            self.owed[peer].pop(message, None)


class Counter(Node):
    """Stores the sum in seq-kv. Calls the service before responding to init, as many programs do."""

    def init(self, body):
        super().init(body)
        yield from update("seq-kv", "sum", lambda old: old or 0)

    def add(self, body):
        yield from update("seq-kv", "sum", lambda old: (old or 0) + body["delta"])

    def read(self, _):
        yield "seq-kv", {"type": "write", "key": me, "value": [sent, time.time()]}
        return {"value": (yield "seq-kv", {"type": "read", "key": "sum"})["value"]}


class TrustingCounter(Counter):
    """Bug: reads from seq-kv without writing first, so the result may be stale."""

    def read(self, _):
        return {"value": (yield "seq-kv", {"type": "read", "key": "sum"}).get("value", 0)}


class Kafka(Node):
    """Stores logs and committed offsets in lin-kv."""

    def send(self, body):
        old = yield from update("lin-kv", body["key"], lambda log: (log or []) + [body["msg"]])
        return {"offset": len(old or [])}

    def poll(self, body):
        msgs = {}
        for key, offset in body["offsets"].items():
            log = (yield "lin-kv", {"type": "read", "key": key}).get("value", [])
            msgs[key] = list(enumerate(log))[offset:]
        return {"msgs": msgs}

    def commit_offsets(self, body):
        for key, offset in body["offsets"].items():
            yield from update("lin-kv", ["committed", key], lambda old: max(old or 0, offset))

    def list_committed_offsets(self, body):
        offsets = {}
        for key in body["keys"]:
            reply = yield "lin-kv", {"type": "read", "key": ["committed", key]}
            if "value" in reply:
                offsets[key] = reply["value"]
        return {"offsets": offsets}


class Proxy(Node):
    def handle(self, src, body):
        return self.init(body) if body["type"] == "init" else (yield sys.argv[2], body)


def main():
    kinds = {"broadcast": Broadcast, "g-counter": Counter, "trusting": TrustingCounter, "kafka": Kafka, "proxy": Proxy}
    node, rest, tick_at = kinds.get(sys.argv[1], Node)(), b"", 0
    ticks = hasattr(node, "tick")
    while True:
        if not ticks or select.select([0], [], [], max(0, tick_at - time.monotonic()))[0]:
            *lines, rest = (rest + (os.read(0, 1 << 16) or sys.exit())).split(b"\n")
            for message in map(json.loads, lines):
                body = message["body"]
                if "in_reply_to" not in body:
                    resume(node.handle(message["src"], body), message)
                elif body["in_reply_to"] in waiting:
                    resume(*waiting.pop(body["in_reply_to"]), body)
        if ticks and time.monotonic() >= tick_at:
            tick_at = time.monotonic() + TICK_S
            node.tick(tick_at)
        if out:
            print("\n".join(out), flush=True)
            out.clear()


main()
