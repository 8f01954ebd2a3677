#!/usr/bin/env python3
"""Prints a key-value history in JSON Lines, for docs/benchmarks.md.

Usage: history.py OPERATIONS CLIENTS KEYS [TIMEOUTS [STALE [VALUES]]]

Half of the operations are writes of unique values. TIMEOUTS is the fraction of operations that time out, and STALE the
fraction of reads that return the previous value. Without stale reads, the history is linearizable. With VALUES,
writes choose among that many values.
"""
import json
import random
import sys

operations, clients, keys = map(int, sys.argv[1:4])
timeouts, stale, values = map(float, (sys.argv[4:] + [0, 0, 0])[:3])
rng, store, previous, pending, started = random.Random(1), {}, {}, {}, 0
processes = list(range(clients))
while started < operations or pending:
    client = rng.randrange(clients)
    op = pending.get(client)
    if op is None and started < operations:
        started += 1
        f, value = rng.choice([("write", rng.randrange(int(values)) if values else started), ("read", None)])
        op = {"process": processes[client], "type": "invoke", "f": f, "key": rng.randrange(keys), "value": value}
        pending[client] = op
        print(json.dumps(op, separators=(",", ":")))
    elif op and op["type"] == "invoke":
        # The operation takes effect now, and completes at the client's next turn.
        if op["f"] == "write":
            previous[op["key"]], store[op["key"]] = store.get(op["key"]), op["value"]
        is_stale = stale and op["f"] == "read" and rng.random() < stale
        if timeouts and rng.random() < timeouts:
            op.update(type="info")
            processes[client] += clients
        else:
            op.update(type="ok", value=(previous if is_stale else store).get(op["key"]))
    elif op:
        print(json.dumps(pending.pop(client), separators=(",", ":")))
