"""A correct node for the auctions."""

import json
import sys

highest: dict[str, int] = {}

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    response = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "bid":
        item, amount = request["item"], request["amount"]
        response["accepted"] = amount > highest.get(item, 0)
        highest[item] = max(amount, highest.get(item, 0))
        response["highest"] = highest[item]
    reply = {"src": message["dest"], "dest": message["src"], "body": response}
    print(json.dumps(reply), flush=True)
