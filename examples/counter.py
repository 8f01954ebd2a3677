#!/usr/bin/env python3
"""A replicated counter with a bug: it sends each add to its peers only once."""
import json
import sys

me, peers, total = None, [], 0


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


for message in map(json.loads, sys.stdin):
    body, response = message["body"], {}
    if body["type"] == "init":
        me = body["node_id"]
        peers = [node for node in body["node_ids"] if node != me]
    elif body["type"] == "add":
        total += body["delta"]
        for peer in peers:
            send(peer, type="replicate", delta=body["delta"])
    elif body["type"] == "replicate":
        total += body["delta"]
        continue
    elif body["type"] == "read":
        response["value"] = total
    send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **response)
