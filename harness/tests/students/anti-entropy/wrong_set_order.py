#!/usr/bin/env python3
"""Bug: the digest hashes str() of a set, which is sorted only while the integers are small and dense."""
import hashlib
import json
import sys

messages = set()


def digest():
    return hashlib.sha256(str(messages).encode()).hexdigest()


def answer(body):
    if body["type"] == "broadcast":
        messages.add(body["message"])
        return {}
    if body["type"] == "digest":
        return {"digest": digest(), "count": len(messages)}
    if body["type"] == "digest_sync":
        if body["remote_digest"] == digest():
            return {"match": True, "transferred": 0}
        remote = set(body["remote_messages"] or [])
        lacked = messages - remote
        messages.update(remote)
        return {"match": False, "transferred": len(lacked), "local_messages": sorted(messages)}
    return {}


for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer(body)}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
