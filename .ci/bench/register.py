#!/usr/bin/env python3
"""A register as a custom model, for docs/benchmarks.md."""
import json
import sys

for line in sys.stdin:
    op = json.loads(line)
    if op["type"] == "init":
        response = {"state": None, "read_only": ["read"]}
    elif op["f"] == "write":
        response = {"states": [op["value"]]}
    else:
        response = {"states": [op["state"]] if op["result"] == op["state"] else []}
    print(json.dumps(response), flush=True)
