#!/usr/bin/env python3
"""An echo node that executes the code in argv[1] at startup, and the code in argv[2] before each echo."""
import json, os, signal, subprocess, sys, threading, time

exec(sys.argv[1])
for m in map(json.loads, sys.stdin):
    b = m["body"]
    if b["type"] == "echo" and len(sys.argv) > 2:
        exec(sys.argv[2])
    body = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo"), "path": os.environ.get("PATH")}
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": body}), flush=True)
