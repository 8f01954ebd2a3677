"""An echo node that asks its peer before it responds. After one lost message, n1 never asks again."""
import json, sys

is_waiting = False
for message in map(json.loads, sys.stdin):
    me, to, body = message["dest"], message["src"], message["body"]
    if body["type"] == "init":
        peer = max(body["node_ids"], key=lambda it: it != me)
        body = {"type": "init_ok", "in_reply_to": body["msg_id"]}
    elif body["type"] == "ping":
        body["type"] = "pong"
    elif body["type"] == "pong":
        to, request, is_waiting = body["client"], body["request"], False
        body = {"type": "echo_ok", "in_reply_to": request["msg_id"], "echo": request["echo"]}
    elif is_waiting and me == "n1":
        continue
    else:
        to, body, is_waiting = peer, {"type": "ping", "client": to, "request": body}, True
    print(json.dumps({"src": me, "dest": to, "body": body}), flush=True)
