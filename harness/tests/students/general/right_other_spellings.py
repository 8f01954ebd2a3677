#!/usr/bin/env python3
"""Correct on one node: broadcast or counter with the JSON conventions of Go, Java and others (null for [], 3.0 for 3, 0 omitted)."""
import json
import sys

messages = []
total = 0
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": float(body["msg_id"])}
    if body["type"] == "broadcast":
        messages.append(body["message"])
    elif body["type"] == "add":
        total += body["delta"]
    elif body["type"] == "read" and sys.argv[1:] == ["counter"]:
        answer.update({"value": float(total)} if total else {})
    elif body["type"] == "read":
        answer["messages"] = messages or None
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": answer}), flush=True)
