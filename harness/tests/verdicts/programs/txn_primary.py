#!/usr/bin/env python3
"""Strict serializable transactions over registers: the first node executes all of them."""
import json, sys

me, primary, store = None, None, {}


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def execute(request):
    results = []
    for f, key, value in request["txn"]:
        if f == "w":
            store[key] = value
        results.append([f, key, store.get(key)])
    return {"type": "txn_ok", "in_reply_to": request["msg_id"], "txn": results}


executed = {}
for message in map(json.loads, sys.stdin):
    src, body = message["src"], message["body"]
    if body["type"] == "init":
        me, primary = body["node_id"], body["node_ids"][0]
        send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
    elif body["type"] == "txn" and me == primary:
        send(src, execute(body))
    elif body["type"] == "txn":
        send(primary, {"type": "forward", "client": src, "request": body})
    elif body["type"] == "result":
        send(body["client"], body["response"])
    elif executed.get(body["client"], 0) < body["request"]["msg_id"]:
        executed[body["client"]] = body["request"]["msg_id"]
        send(src, {"type": "result", "client": body["client"], "response": execute(body["request"])})
