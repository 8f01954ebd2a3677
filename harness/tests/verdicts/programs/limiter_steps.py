#!/usr/bin/env python3
"""A token bucket with integer tokens. Arguments: rate, burst, and refills per second."""
import json, sys, time

rate, burst, steps = map(int, sys.argv[1:])
buckets = {}
for message in map(json.loads, sys.stdin):
    body = message["body"]
    response = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "ask":
        step = int(time.monotonic() * steps)
        tokens, last = buckets.get(body["address"], (burst, step))
        tokens = min(burst, tokens + (step - last) * rate // steps)
        response["allowed"] = tokens > 0
        buckets[body["address"]] = max(0, tokens - 1), step
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": response}), flush=True)
