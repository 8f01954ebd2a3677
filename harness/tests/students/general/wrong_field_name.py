#!/usr/bin/env python3
"""Bug: the response to a read has the field `message` instead of `messages`."""
import json
import sys

messages = []
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "broadcast":
        messages.append(body["message"])
    elif body["type"] == "read":
        answer["message"] = messages
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": answer}), flush=True)
