#!/usr/bin/env python3
"""Generates IDs from the startup time and a counter. IDs collide if two processes read the same time."""
import json, sys, time

prefix = {"ms": time.time_ns() // 1_000_000, "monotonic": time.monotonic_ns() // 1_000_000}[sys.argv[1]]
for count, m in enumerate(map(json.loads, sys.stdin)):
    body = {"type": m["body"]["type"] + "_ok", "in_reply_to": m["body"]["msg_id"], "id": f"{prefix}-{count}"}
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": body}), flush=True)
