"""Checks one run of the auctions. Reads it from stdin, and prints the violations."""

import json
import sys

run = json.load(sys.stdin)  # has "nodes", "operations", "messages" and "faults"
bids = run["operations"]
answered = [op for op in bids if op["outcome"] == "ok"]
violations = []

for op in answered:
    item, amount = op["request"]["item"], op["request"]["amount"]
    accepted, highest = op["response"]["accepted"], op["response"]["highest"]

    # Bids that overlap in time may take effect in either order, and so may one without a response.
    others = [bid for bid in bids if bid is not op and bid["request"]["item"] == item]
    earlier = [bid for bid in others if bid["outcome"] == "ok" and bid["end"] < op["start"]]
    possible = [bid["request"]["amount"] for bid in others if bid["start"] < op["end"]]
    higher = [bid for bid in earlier if bid["request"]["amount"] > highest]
    equal = [bid for bid in earlier if bid["request"]["amount"] == amount]

    if higher:
        text, proof = f"The node called {highest} the highest bid, after a higher one", higher[:1]
    elif accepted and equal:
        text, proof = f"The node accepted a second bid of {amount}", equal[:1]
    elif accepted and highest != amount:
        text, proof = f"The node accepted {amount}, but called {highest} the highest bid", []
    elif not accepted and (highest < amount or highest not in possible):
        text, proof = f"The node refused {amount} for {highest}, which is lower or was not bid", []
    else:
        continue
    violations.append({"text": text, "events": [event["id"] for event in [*proof, op]]})

print(json.dumps({"examined": len(answered), "violations": violations}))
