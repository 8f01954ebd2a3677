#!/usr/bin/env python3
"""A custom model for Splitbrain: a counter whose `add` returns the new total. Edit it to describe your data type."""
import json
import sys

INITIAL = 0            # any JSON value
READ_ONLY = ["read"]   # the functions that never change the state


def step(state, op):
    """Returns the possible states after the operation, or [] if its result is impossible in this state.

    op["f"] is the function, and op["value"] its argument. op["result"] is absent if the operation
    timed out. In that case, return the states for every result that it could have had.
    """
    if op["f"] == "read":
        return [state] if op["result"] == state else []
    if op["f"] == "add":
        total = state + op["value"]
        return [total] if op.get("result", total) == total else []
    raise ValueError(f"unknown function {op['f']}")


for line in sys.stdin:
    request = json.loads(line)
    if request["type"] == "init":
        response = {"state": INITIAL, "read_only": READ_ONLY}
    else:
        response = {"states": step(request["state"], request)}
    print(json.dumps(response), flush=True)
