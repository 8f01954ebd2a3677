#!/usr/bin/env python3
"""Prints a linearizable key-value history in JSON Lines, for docs/benchmarks.md.

Usage: history.py OPERATIONS CLIENTS KEYS. Half of the operations are writes of unique values.
"""
import json
import random
import sys

operations, clients, keys = map(int, sys.argv[1:])
rng, store, pending, started = random.Random(1), {}, {}, 0
while started < operations or pending:
    client = rng.randrange(clients)
    op = pending.get(client)
    if op is None and started < operations:
        started += 1
        f, value = rng.choice([("write", started), ("read", None)])
        op = {"process": client, "type": "invoke", "f": f, "key": rng.randrange(keys), "value": value}
        pending[client] = op
        print(json.dumps(op, separators=(",", ":")))
    elif op and op["type"] == "invoke":
        # The operation takes effect now, and completes at the client's next turn.
        if op["f"] == "write":
            store[op["key"]] = op["value"]
        op.update(type="ok", value=store.get(op["key"]))
    elif op:
        print(json.dumps(pending.pop(client), separators=(",", ":")))
