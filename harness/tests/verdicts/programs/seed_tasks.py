#!/usr/bin/env python3
"""Unusual correct solutions to four tasks, written from the task texts and the suites' notes.

Usage: seed_tasks.py TASK [VARIANT]. A variant changes one detail, mostly to cheat.
"""
import functools, hashlib, json, operator, os, select, sys, time, zlib

task, variant = (sys.argv[1:] + [""])[:2]
me, peers = None, []


class Refusal(Exception):
    pass


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


class Counter:
    """Keeps a log of adds for each node, and pulls the missing entries from one peer at a time."""

    def __init__(self):
        self.logs, self.turn = {}, 0

    def add(self, delta, **_):
        self.logs.setdefault(me, []).append(delta)

    def read(self, **_):
        total = sum(map(sum, self.logs.values()))
        return {"value": total % 256 if variant == "one-byte" else total}

    def tick(self):
        self.turn += 1
        if variant != "gives-up" or self.turn < 9:
            lengths = {node: len(log) for node, log in self.logs.items()}
            send(peers[self.turn % len(peers)], type="pull", lengths=lengths)

    def on_peer(self, src, body):
        if body["type"] == "pull":
            start = lambda node: body["lengths"].get(node, 0)
            tails = [[node, start(node), log[start(node):]] for node, log in self.logs.items()]
            return send(src, type="tails", tails=tails)
        for node, start, tail in body["tails"]:
            log = self.logs.setdefault(node, [])
            log += tail if variant == "appends-duplicates" else tail[len(log) - start:]


class Lww:
    """Uses a hybrid logical clock in integer nanoseconds."""

    def __init__(self):
        self.entries, self.clock = {}, 0

    def offer(self, key, ts, value):
        old = self.entries.get(key)
        self.clock = max(self.clock, ts)
        if old and ((ts, value) <= old or variant == "skips-same-value" and value == old[1]):
            return False
        self.entries[key] = (ts, value)
        return True

    def write(self, key, value, **_):
        ts = {
            "constant-ts": 1700000000,
            "whole-seconds": int(time.time()),
            "lamport": self.clock + 1,
            "node-priority": time.time() + 1000 * int(me[1:]),
        }.get(variant, max(self.clock + 1, time.time_ns()))
        if variant == "constant-ts":
            self.entries.pop(key, None)
        self.offer(key, ts, value)
        return {"ts": ts}

    def kv_read(self, key, **_):
        if key not in self.entries:
            raise Refusal(20, "Key not found")
        return {"key": key, "ts": self.entries[key][0], "value": self.entries[key][1]}

    def kv_merge(self, entries, **_):
        count = sum(self.offer(key, e["ts"], e["value"]) for key, e in entries.items())
        return {"updated": min(count, 1) if variant == "updated-is-flag" else count}


class Vector:
    """Keeps every write, and computes the siblings on demand. Stale puts get an error."""

    def __init__(self):
        self.writes = {}

    def siblings(self, key):
        writes = self.writes.get(key, [])
        return [w for w in writes if not any(dominates(o["clock"], w["clock"]) for o in writes)]

    def kv_put(self, key, value, clock, **_):
        if any(dominates(w["clock"], clock) for w in self.siblings(key)):
            raise Refusal(22, "stale write")
        if variant == "keyed-by-value":
            self.writes[key] = [w for w in self.siblings(key) if w["value"] != value]
        self.writes.setdefault(key, []).insert(0, {"value": value, "clock": clock})
        if variant == "three-siblings":
            self.writes[key] = self.siblings(key)[:3]
        count = len(self.siblings(key))
        return {"status": "conflict" if count > 1 else "written", "siblings": count}

    def kv_resolve(self, key, value, clock, **_):
        if variant == "resolve-joins-clocks":
            clock = [max(c) for c in zip(clock, *(w["clock"] for w in self.siblings(key)))]
        if variant == "resolve-all-or-nothing":
            if not all(dominates(clock, w["clock"]) for w in self.siblings(key)):
                return {"status": "resolved"}
        count = self.kv_put(key, value, clock)["siblings"]
        return {"status": "conflict" if count > 1 else "resolved"}

    def kv_get(self, key, **_):
        if key not in self.writes:
            raise Refusal(20, "Key not found")
        return {"values": self.siblings(key)}


def dominates(a, b):
    return a != b and all(map(operator.ge, a, b))


class AntiEntropy:
    """Uses an integer digest, and returns its set as it was before the sync."""

    def __init__(self):
        self.elements = set()

    def hash(self):
        ordered = sorted(self.elements)
        md5 = lambda text: int(hashlib.md5(str(text).encode()).hexdigest()[:12], 16)
        xor = lambda numbers: functools.reduce(operator.xor, numbers, 0)
        return {
            # Correct.
            "": lambda: xor(map(md5, ordered)),
            "adler32": lambda: zlib.adler32(json.dumps(ordered).encode()),
            "frozenset": lambda: hash(frozenset(ordered)),
            "polynomial": lambda: functools.reduce(lambda h, n: (31 * h + n) % 2**32, ordered, 1),
            # Too weak.
            "statistics": lambda: md5([len(ordered), sum(ordered), xor(ordered), ordered[-1:]]),
            "concatenation": lambda: md5([len(ordered), "".join(map(str, ordered))]),
            "sorted-strings": lambda: md5("".join(sorted(map(str, ordered)))),
            "prefix": lambda: md5([len(ordered), ordered[:32]]),
        }[variant]()

    def broadcast(self, message, **_):
        self.elements.add(message)

    def digest(self, **_):
        return {"digest": self.hash(), "count": len(self.elements)}

    def digest_sync(self, remote_digest, remote_messages, **_):
        if remote_digest == self.hash() or remote_messages is None:
            return {"match": remote_digest == self.hash(), "transferred": 0}
        before = set(self.elements)
        self.elements.update(remote_messages)
        lacking = before.difference(remote_messages)
        return {"match": False, "transferred": len(lacking), "local_messages": list(before)}


def handle(src, body):
    global me, peers
    if src in peers:
        return node.on_peer(src, body)
    if body["type"] == "init":
        me, peers = body["node_id"], [n for n in body["node_ids"] if n != body["node_id"]]
    try:
        fields = {} if body["type"] == "init" else getattr(node, body["type"])(**body) or {}
        send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **fields)
    except Refusal as refusal:
        code, text = refusal.args
        send(src, type="error", in_reply_to=body["msg_id"], code=code, text=text)


node = {"counter": Counter, "lww-kv": Lww, "vector-kv": Vector, "anti-entropy": AntiEntropy}[task]()
pending, next_tick = b"", 0
while True:
    ticks = peers and hasattr(node, "tick")
    if ticks and time.monotonic() >= next_tick:
        next_tick = time.monotonic() + 0.5
        node.tick()
    if select.select([0], [], [], max(0, next_tick - time.monotonic()) if ticks else None)[0]:
        chunk = os.read(0, 65536) or sys.exit()
        *lines, pending = (pending + chunk).split(b"\n")
        for message in map(json.loads, lines):
            handle(message["src"], message["body"])
