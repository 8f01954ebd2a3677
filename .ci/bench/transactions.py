#!/usr/bin/env python3
"""Prints a list-append history in JSON Lines, for docs/benchmarks.md.

Usage: transactions.py MODE MICRO_OPERATIONS. There are 20 clients and 20 live keys, and a key is retired after 64 appends.

valid    The history is strict serializable.
skew     One transaction near the end has a read skew, and two have a write skew.
stale    The last transaction misses the first append, which ties the history into one component.
ring     Each transaction misses the append of the next one, so they all form a single cycle.
"""
import json
import random
import sys

mode, remaining = sys.argv[1], int(sys.argv[2])
rng, lists, keys, pending = random.Random(1), [[] for _ in range(20)], list(range(20)), {}


def log(process, kind, steps):
    print(json.dumps({"process": process, "type": kind, "f": "txn", "value": steps}, separators=(",", ":")))


def concurrently(*txns):
    """Logs transactions, given with their results, that all overlap."""
    for process, steps in enumerate(txns, 20):
        log(process, "invoke", [[f, key, None if f == "r" else value] for f, key, value in steps])
    for process, steps in enumerate(txns, 20):
        log(process, "ok", steps)


def draw(counts={}):
    slot = rng.randrange(len(keys))
    key = keys[slot]
    if rng.random() < 0.5:
        return ["r", key, None]
    counts[key] = counts.get(key, 0) + 1
    if counts[key] == 64:
        keys[slot] = len(lists)
        lists.append([])
    return ["append", key, counts[key]]


if mode == "ring":
    count = remaining // 2
    concurrently(*([["r", (n + 1) % count, []], ["append", n, 1]] for n in range(count)))
    sys.exit()
if mode == "stale":
    concurrently([["append", "old", 1]])
while remaining > 0 or pending:
    client = rng.randrange(20)
    is_done, steps = pending.pop(client, (None, None))
    if is_done:
        log(client, "ok", steps)
    elif steps:
        # The transaction takes effect now, and completes at the client's next turn.
        for step in steps:
            if step[0] == "r":
                step[2] = list(lists[step[1]])
            else:
                lists[step[1]].append(step[2])
        pending[client] = (True, steps)
    elif remaining > 0:
        steps = [draw() for _ in range(rng.randint(1, 4))]
        remaining -= len(steps)
        log(client, "invoke", steps)
        pending[client] = (False, steps)
if mode == "stale":
    concurrently([["r", "old", []]])
if mode == "skew":
    concurrently([["append", "a", 1], ["append", "b", 1]], [["r", "a", []], ["r", "b", [1]]])
    concurrently([["r", "c", []], ["append", "d", 1]], [["r", "d", []], ["append", "c", 1]])
