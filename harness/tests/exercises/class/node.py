import json, random, sys, time

count = 0
for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    count += 1
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "id": f"{me}-{count}"}
    print(json.dumps({"src": me, "dest": message["src"], "body": answer}), flush=True)
