#!/usr/bin/env python3
"""A unique-ids node that replaces a counter file for each ID. An argument names the sync to omit."""
import json, os, sys

omitted = sys.argv[1:]
count = int(open("count").read()) if os.path.exists("count") else 0


def save():
    with open("count.tmp", "w") as file:
        file.write(str(count))
        file.flush()
        if "file" not in omitted:
            os.fsync(file.fileno())
    os.rename("count.tmp", "count")
    if "directory" not in omitted:
        directory = os.open(".", os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)


for line in sys.stdin:
    request = json.loads(line)
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    if body["type"] == "generate_ok":
        count += 1
        save()
        body["id"] = f"{request['dest']}-{count}"
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
